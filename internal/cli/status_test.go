package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestPrintDelivery_ExplainsWait(t *testing.T) {
	t.Parallel()
	stopped := notifier.AttemptView{Outcome: "not_sent", Reason: notifier.ReasonGate, ProviderStatus: "live check: 503"}
	failed := notifier.AttemptView{Outcome: "unknown", Reason: notifier.ReasonProviderError}
	for name, tc := range map[string]struct {
		reason   notifier.Reason
		attempts []notifier.AttemptView
		want     string
	}{
		"failed check":             {notifier.ReasonBackoff, []notifier.AttemptView{failed, stopped}, liveCheckAdvice},
		"request after a check":    {notifier.ReasonBackoff, []notifier.AttemptView{stopped, failed}, ""},
		"pause after a check":      {notifier.ReasonPaused, []notifier.AttemptView{stopped}, ""},
		"open breaker, no attempt": {notifier.ReasonBreaker, nil, breakerAdvice},
	} {
		var out strings.Builder
		printDelivery(&out, &notifier.DeliveryState{State: notifier.StatePending, Reason: tc.reason, Attempts: tc.attempts}, "")
		for _, advice := range []string{liveCheckAdvice, breakerAdvice} {
			if got := strings.Contains(out.String(), advice); got != (advice == tc.want) {
				t.Errorf("%s: got %q, want the advice %q", name, out.String(), tc.want)
			}
		}
	}
}
