package delivery_test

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
)

// switchoverLedger fails lease renewals for ten seconds, starting with the first one.
type switchoverLedger struct {
	*faultyLedger
	recoversAt time.Time
}

func (l *switchoverLedger) Renew(ctx context.Context, o ledger.Owner, holds []ledger.LeaseID) ([]bool, error) {
	if l.recoversAt.IsZero() {
		l.recoversAt = time.Now().Add(10 * time.Second)
	}
	if time.Now().Before(l.recoversAt) {
		return nil, errors.New("the database is read-only")
	}
	return l.faultyLedger.Renew(ctx, o, holds)
}

func TestLoginCodeLease_CoversASlowRequestDuringASwitchover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		code := exampleTiming(t, "login_code") + "channels: [{channel: apns, send_timeout: 1m}]\ndata: {n: {required: true}}\n"
		w := newWorld(t, withPolicy("code", code), func(c *delivery.Config, _ map[string]string) {
			c.Ledger = enginestore.NewHandle(&switchoverLedger{faultyLedger: c.Ledger.Database().(*faultyLedger)})
		})
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(50 * time.Second)
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("code", "k")).ID))
		if want := (endSummary{State: notifier.StateSent, Possible: 1, Requests: 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
