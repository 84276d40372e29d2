package coord

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
)

func TestEndsHeldDelivery(t *testing.T) {
	t.Parallel()
	const pauseAge = time.Minute
	tombstone := func(o notifier.Outcome, age time.Duration) claims.Answer {
		return claims.Answer{Status: claims.StatusDone, Outcome: o.String(), Age: age}
	}
	for name, tc := range map[string]struct {
		found                 claims.Answer
		claimFirst, sendFirst bool
	}{
		"no tombstone":             {claims.Answer{}, false, false},
		"claim":                    {claims.Answer{Status: claims.StatusHeld, Age: time.Hour}, false, false},
		"sent before the pause":    {tombstone(notifier.OutcomeSent, time.Hour), true, true},
		"sent as the pause began":  {tombstone(notifier.OutcomeSent, pauseAge), true, true},
		"sent during the pause":    {tombstone(notifier.OutcomeSent, pauseAge-time.Millisecond), false, false},
		"unknown before the pause": {tombstone(notifier.OutcomeUnknown, time.Hour), true, false},
		"unknown during the pause": {tombstone(notifier.OutcomeUnknown, time.Second), false, false},
	} {
		if got := endsHeldDelivery(&tc.found, notifier.OrderClaimFirst, pauseAge); got != tc.claimFirst {
			t.Errorf("%s, claim_first: got %t, want %t", name, got, tc.claimFirst)
		}
		if got := endsHeldDelivery(&tc.found, notifier.OrderSendFirst, pauseAge); got != tc.sendFirst {
			t.Errorf("%s, send_first: got %t, want %t", name, got, tc.sendFirst)
		}
	}
}

func TestLookupRetryDelay(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ pauseAge, tombstone, want time.Duration }{
		{0, 15 * time.Minute, 30 * time.Second},
		{12 * time.Minute, 15 * time.Minute, time.Minute},
		{20 * time.Minute, 15 * time.Minute, 10 * time.Minute},
		{20 * time.Minute, 24 * time.Hour, 10 * time.Minute},
	} {
		if got := LookupRetryDelay(tc.pauseAge, tc.tombstone); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
