package stores

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// lateRelease is a claim store in which an older attempt holds every claim, with 15 minutes left, until l.at.
type lateRelease struct {
	*claims.Memory
	at time.Time
}

func (l lateRelease) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	if time.Now().Before(l.at) {
		return claims.Answer{Status: claims.StatusHeld, Left: 15 * time.Minute}, nil
	}
	return l.Memory.Acquire(ctx, c, ttl)
}

func TestClaim_RetryNoticesLateRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		w := deliverytest.NewWorld(t, func(c *delivery.Config, files map[string]string) {
			s.InstallInto(c, files)
			c.Claims = lateRelease{s.Claims.Memory, time.Now().Add(time.Second)}
		})
		id := w.Accept(deliverytest.NewRequest("nudge", "a")).ID
		deliverytest.WaitUntil(t, "it waits for the claim", func() bool { return w.ReadFirstDeliveryView(id).Reason == notifier.ReasonClaimHeld })
		time.Sleep(time.Minute)
		d := w.WaitEnded(id)
		if diff := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, w.SummarizeEnd(d)); diff != "" {
			t.Fatalf("(-want +got)\n%s", diff)
		}
		first, last := d.Attempts[0], d.Attempts[len(d.Attempts)-1]
		if delay := last.FinishedAt.Sub(*first.FinishedAt); first.Reason != notifier.ReasonClaimHeld || delay > time.Minute {
			t.Errorf("sent %s after %q, want within a minute of claim_held", delay, first.Reason)
		}
	})
}

// After a rewind, two nodes can hold the same fence. That is a failed assertion only if no other node can exist.
func TestClaim_SameFenceOfAnotherOwner(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		soleOwner      bool
		wantAssertions float64
	}{
		"shared ledger": {false, 0},
		"sole owner":    {true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := deliverytest.NewFlakyStore()
				w := deliverytest.NewWorld(t, s.InstallInto, func(c *delivery.Config, _ map[string]string) { c.SoleOwner = tc.soleOwner })
				other := claims.Claim{Key: deliverytest.EffectKey("a"), Fence: 1, Owner: "other"}
				if _, err := s.Claims.Acquire(t.Context(), other, 5*time.Second); err != nil {
					t.Fatal(err)
				}
				d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "a")).ID)
				if d.State != notifier.StateSent || d.Attempts[0].Reason != notifier.ReasonLedgerRewound {
					t.Errorf("got %s after %+v, want it sent after waiting for the other claim", d.State, d.Attempts)
				}
				if got, _ := deliverytest.ReadMetric(t, s.Reg, "notifier_assertions_failed_total", "claim_conflict"); got != tc.wantAssertions {
					t.Errorf("got %v failed assertions, want %v", got, tc.wantAssertions)
				}
			})
		})
	}
}
