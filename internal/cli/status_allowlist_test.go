package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestStatus_ExplainsNotAllowed(t *testing.T) {
	t.Parallel()
	for reason, want := range map[notifier.Reason]bool{notifier.ReasonNotAllowed: true, notifier.ReasonCapped: false} {
		var out strings.Builder
		printDelivery(&out, &notifier.DeliveryState{State: notifier.StateSuppressed, Reason: reason}, "")
		if strings.Contains(out.String(), "not on the server's allowlist") != want {
			t.Errorf("%s: got %q, want the explanation: %t", reason, &out, want)
		}
	}
}
