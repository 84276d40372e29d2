package stores

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// onlyLeases is a shared ledger whose deliveries are all leased whenever the caps are rebuilt.
type onlyLeases struct{ enginetest.Shared }

func (onlyLeases) SpentWithoutLeases(context.Context, time.Time, func(ledger.Spent) error) error {
	return nil
}

// rebuildDuringCall starts a call that fills a cap while Redis is unavailable, and rebuilds the caps before its response.
func rebuildDuringCall(t *testing.T, losesData bool, outcome notifier.Outcome) *deliverytest.World {
	s := deliverytest.NewSharedStore()
	w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert), s.InstallInto, func(c *delivery.Config, _ map[string]string) {
		c.Ledger = enginestore.NewHandle(onlyLeases{enginetest.Shared{Database: c.Ledger.Database()}})
	})
	w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
		if c.Delivery.Key != "slow" {
			return deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)
		}
		time.Sleep(5 * time.Second)
		return channels.Result{Outcome: outcome}
	}
	s.WithLock(func() { s.Away = true })
	w.Accept(deliverytest.NewRequest("alert", "slow"))
	<-w.Provider.Seen
	if losesData {
		s.LoseData()
	}
	s.WithLock(func() { s.Away = false })
	time.Sleep(2 * time.Second)
	return w
}

func TestRebuild_CountsLeasesOnlyAfterDataLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rebuildDuringCall(t, false, notifier.OutcomeRejected).WantSent("alert", "next")
	})
	synctest.Test(t, func(t *testing.T) {
		rebuildDuringCall(t, true, notifier.OutcomeSent).WantCapped("next")
	})
}

func TestRebuild_CallCountsWhenItEnds(t *testing.T) {
	t.Parallel()
	for _, outcome := range []notifier.Outcome{notifier.OutcomeSent, notifier.OutcomeRejected} {
		synctest.Test(t, func(t *testing.T) {
			w := rebuildDuringCall(t, false, outcome)
			time.Sleep(4 * time.Second)
			if outcome == notifier.OutcomeSent {
				w.WantCapped("next")
			} else {
				w.WantSent("alert", "next")
			}
		})
	}
}
