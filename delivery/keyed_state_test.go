package delivery

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestFinalState_BlockedResendStaysUnknown(t *testing.T) {
	var l ledger.Leased
	l.Maybe, l.Terms.Unknown = 1, notifier.UnknownResendKeyed
	for _, reason := range []notifier.Reason{notifier.ReasonCapped, notifier.ReasonSuppression, notifier.ReasonNotAllowed} {
		if got, _ := keyedFinalState(&l, notifier.StateSuppressed, reason); got != notifier.StateUnknown {
			t.Errorf("%s: got %s, want unknown", reason, got)
		}
	}
}
