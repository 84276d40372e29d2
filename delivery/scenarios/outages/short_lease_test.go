package outages

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// switchoverLedger fails lease renewals for ten seconds, starting with the first one.
type switchoverLedger struct {
	*deliverytest.FaultyLedger
	recoversAt time.Time
}

func (l *switchoverLedger) Renew(ctx context.Context, o ledger.Owner, holds []ledger.LeaseID) ([]bool, error) {
	if l.recoversAt.IsZero() {
		l.recoversAt = time.Now().Add(10 * time.Second)
	}
	if time.Now().Before(l.recoversAt) {
		return nil, errors.New("the database is read-only")
	}
	return l.FaultyLedger.Renew(ctx, o, holds)
}

func TestLoginCodeLease_CoversASlowRequestDuringASwitchover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		code := deliverytest.ExampleTiming(t, "login_code") + "channels: [{channel: apns, send_timeout: 1m}]\ndata: {n: {required: true}}\n"
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("code", code), func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&switchoverLedger{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(50 * time.Second)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("code", "k")).ID))
		if want := (deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
