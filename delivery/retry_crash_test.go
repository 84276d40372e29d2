package delivery_test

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
)

// newAlertWorldWithLapses returns a world in which the first attempts lose their leases.
func newAlertWorldWithLapses(t *testing.T, lapses int32, opts ...option) *world {
	var channel lapsingChannel
	channel.lapsesLeft.Store(lapses)
	channel.world = newWorld(t, append(opts, func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: &channel}}
	})...)
	return channel.world
}

// The attempt that loses its lease sends nothing and refunds its unit, so only the retry can count the message.
func TestLapse_RetryTakesAUnitOfTheCap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newAlertWorldWithLapses(t, 1, withPolicy("alert", unlimitedAlert+capOf(1, "1h")))
		w.wantSent("alert", "first")
		w.wantCapped("second")
	})
}

// fifthLeaseExpires fails to renew the lease of a delivery's fifth attempt.
type fifthLeaseExpires struct{ *faultyLedger }

func (l fifthLeaseExpires) Renew(ctx context.Context, o ledger.Owner, holds []ledger.LeaseID) ([]bool, error) {
	if holds[0].Fence == 5 {
		return nil, errors.New("connection reset")
	}
	return l.faultyLedger.Renew(ctx, o, holds)
}

// The fifth unknown outcome makes a push a likely loss, also if it is an expired lease.
func TestLapse_CountsAsALikelyLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := newWorld(t, withRegistry(reg), withExpiringFirstLease, func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(fifthLeaseExpires{c.Ledger.Database().(noRenewalLedger).faultyLedger})
		})
		w.provider.answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
			if n == 5 {
				time.Sleep(4 * time.Second)
			}
			if n <= 5 {
				return result500
			}
			return newResult(notifier.OutcomeSent, notifier.ReasonNone)
		}
		w.accept(newRequest("alert", "k"))
		time.Sleep(5 * time.Minute)
		for _, name := range []string{"notifier_leases_lapsed_total", "notifier_likely_losses_total", "notifier_likely_losses_ended_total"} {
			if got, _ := readMetric(t, reg, name, ""); got != 1 {
				t.Errorf("%s is %v, want 1", name, got)
			}
		}
	})
}
