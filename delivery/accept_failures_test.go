package delivery_test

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
)

// unstorableKeysLedger is writable, but fails for the idempotency keys "unstorable" and "unsupported".
type unstorableKeysLedger struct{ *faultyLedger }

func withUnstorableKeys(c *delivery.Config, _ map[string]string) {
	c.Ledger = enginestore.NewHandle(unstorableKeysLedger{c.Ledger.Database().(*faultyLedger)})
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
	return l.faultyLedger.Accept(ctx, intents)
}

// submitRepeatedly submits the requests every two seconds for 20 seconds, and gives each request without a key a new one.
func (w *world) submitRepeatedly(requests ...notifier.Request) {
	for i := range 10 {
		for _, req := range requests {
			if req.Key == "" {
				req.Key = numberedKey(i)
			}
			_, _ = w.engine.Accept(w.t.Context(), req) // most are meant to fail
		}
		<-time.After(2 * time.Second)
	}
}

func (w *world) wantAcceptsFailing(want bool) {
	w.t.Helper()
	faults := strings.Join(w.engine.Faults(), "\n")
	named := strings.Contains(faults, "ledger_failing: notification write has failed")
	if degraded := w.listDegraded(); slices.Contains(degraded, "ledger_failing") != want || named != want {
		w.t.Errorf("got %q with the faults %q, want failing=%t", degraded, faults, want)
	}
}

func TestFailedAccepts_AreReported(t *testing.T) {
	t.Parallel()
	unstorable := newRequest("alert", "unstorable")
	for name, requests := range map[string][]notifier.Request{
		"only failures":          {unstorable},
		"among invalid requests": {unstorable, newRequest("no_such_type", "")},
		"among replays":          {unstorable, newRequest("alert", "replayed")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, withUnstorableKeys)
				w.submitRepeatedly(requests...)
				w.wantAcceptsFailing(true)
			})
		})
	}
}

func TestFailedAccepts_HealthyNodeIsNotReported(t *testing.T) {
	t.Parallel()
	for name, requests := range map[string][]notifier.Request{
		"failures among new notifications": {newRequest("alert", ""), newRequest("alert", "unstorable")},
		"invalid requests":                 {newRequest("no_such_type", "unstorable")},
		"API errors of the ledger":         {newRequest("alert", "unsupported")},
		"no further requests":              nil,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, withUnstorableKeys)
				if _, err := w.engine.Accept(t.Context(), newRequest("alert", "unstorable")); err == nil {
					t.Fatal("the first request succeeded")
				}
				w.submitRepeatedly(requests...)
				w.wantAcceptsFailing(false)
			})
		})
	}
}

func TestFailedAccepts_ReportEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*world){
		"stored notification":     func(w *world) { w.accept(newRequest("alert", "k")) },
		"minute without requests": func(*world) { <-time.After(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, withUnstorableKeys)
				w.submitRepeatedly(newRequest("alert", "unstorable"))
				w.wantAcceptsFailing(true)
				end(w)
				w.wantAcceptsFailing(false)
			})
		})
	}
}
