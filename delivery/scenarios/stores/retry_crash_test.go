package stores

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// newAlertWorldWithLapses returns a world in which the first attempts lose their leases.
func newAlertWorldWithLapses(t *testing.T, lapses int32, opts ...deliverytest.Option) *deliverytest.World {
	var channel lapsingChannel
	channel.lapsesLeft.Store(lapses)
	channel.World = deliverytest.NewWorld(t, append(opts, func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: &channel}}
	})...)
	return channel.World
}

// The attempt that loses its lease sends nothing and refunds its unit, so only the retry can count the message.
func TestLapse_RetryTakesAUnitOfTheCap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newAlertWorldWithLapses(t, 1, deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert+deliverytest.CapOf(1, "1h")))
		w.WantSent("alert", "first")
		w.WantCapped("second")
	})
}

// fifthLeaseExpires fails to renew the lease of a delivery's fifth attempt.
type fifthLeaseExpires struct{ *deliverytest.FaultyLedger }

func (l fifthLeaseExpires) Renew(ctx context.Context, o ledger.Owner, holds []ledger.LeaseID) ([]bool, error) {
	if holds[0].Fence == 5 {
		return nil, errors.New("connection reset")
	}
	return l.FaultyLedger.Renew(ctx, o, holds)
}

// The fifth unknown outcome makes a push a likely loss, also if it is an expired lease.
func TestLapse_CountsAsALikelyLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg), deliverytest.WithExpiringFirstLease, func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(fifthLeaseExpires{c.Ledger.Database().(deliverytest.NoRenewalLedger).FaultyLedger})
		})
		w.Provider.Answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
			if n == 5 {
				time.Sleep(4 * time.Second)
			}
			if n <= 5 {
				return deliverytest.Result500
			}
			return deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)
		}
		w.Accept(deliverytest.NewRequest("alert", "k"))
		time.Sleep(5 * time.Minute)
		for _, name := range []string{"notifier_leases_lapsed_total", "notifier_likely_losses_total", "notifier_likely_losses_ended_total"} {
			if got, _ := deliverytest.ReadMetric(t, reg, name, ""); got != 1 {
				t.Errorf("%s is %v, want 1", name, got)
			}
		}
	})
}
