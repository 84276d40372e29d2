package stores

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// unstorableKeysLedger is writable, but fails for the idempotency keys "unstorable" and "unsupported".
type unstorableKeysLedger struct{ *deliverytest.FaultyLedger }

func withUnstorableKeys(c *delivery.Config, _ map[string]string) {
	c.Ledger = enginestore.NewHandle(unstorableKeysLedger{c.Ledger.Database().(*deliverytest.FaultyLedger)})
}

func (l unstorableKeysLedger) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	for i := range intents {
		switch intents[i].Key {
		case "unstorable":
			return nil, errors.New("database disk image is malformed")
		case "unsupported":
			return nil, &notifier.Error{Code: notifier.CodeUnsupportedField}
		}
	}
	return l.FaultyLedger.Accept(ctx, intents)
}

// submitRepeatedly submits the requests every two seconds for 20 seconds, and gives each request without a key a new one.
func submitRepeatedly(w *deliverytest.World, requests ...notifier.Request) {
	for i := range 10 {
		for _, req := range requests {
			if req.Key == "" {
				req.Key = deliverytest.NumberedKey(i)
			}
			_, _ = w.Engine.Accept(w.T.Context(), req) // most are meant to fail
		}
		<-time.After(2 * time.Second)
	}
}

func wantAcceptsFailing(w *deliverytest.World, want bool) {
	w.T.Helper()
	faults := strings.Join(w.Engine.Faults(), "\n")
	named := strings.Contains(faults, "ledger_failing: notification write has failed")
	if degraded := w.ListDegraded(); slices.Contains(degraded, "ledger_failing") != want || named != want {
		w.T.Errorf("got %q with the faults %q, want failing=%t", degraded, faults, want)
	}
}

func TestFailedAccepts_AreReported(t *testing.T) {
	t.Parallel()
	unstorable := deliverytest.NewRequest("alert", "unstorable")
	for name, requests := range map[string][]notifier.Request{
		"only failures":          {unstorable},
		"among invalid requests": {unstorable, deliverytest.NewRequest("no_such_type", "")},
		"among replays":          {unstorable, deliverytest.NewRequest("alert", "replayed")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, withUnstorableKeys)
				submitRepeatedly(w, requests...)
				wantAcceptsFailing(w, true)
			})
		})
	}
}

func TestFailedAccepts_HealthyNodeIsNotReported(t *testing.T) {
	t.Parallel()
	for name, requests := range map[string][]notifier.Request{
		"failures among new notifications": {deliverytest.NewRequest("alert", ""), deliverytest.NewRequest("alert", "unstorable")},
		"invalid requests":                 {deliverytest.NewRequest("no_such_type", "unstorable")},
		"API errors of the ledger":         {deliverytest.NewRequest("alert", "unsupported")},
		"no further requests":              nil,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, withUnstorableKeys)
				if _, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("alert", "unstorable")); err == nil {
					t.Fatal("the first request succeeded")
				}
				submitRepeatedly(w, requests...)
				wantAcceptsFailing(w, false)
			})
		})
	}
}

func TestFailedAccepts_ReportEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*deliverytest.World){
		"stored notification":     func(w *deliverytest.World) { w.Accept(deliverytest.NewRequest("alert", "k")) },
		"minute without requests": func(*deliverytest.World) { <-time.After(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, withUnstorableKeys)
				submitRepeatedly(w, deliverytest.NewRequest("alert", "unstorable"))
				wantAcceptsFailing(w, true)
				end(w)
				wantAcceptsFailing(w, false)
			})
		})
	}
}
