package delivery_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// unsubscribeOutage fails the writes of unsubscribes while down is true.
type unsubscribeOutage struct {
	*faultyLedger
	down atomic.Bool
}

func (l *unsubscribeOutage) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error) {
	if l.down.Load() {
		return s, errors.New("no server is writable")
	}
	return l.faultyLedger.Unsubscribe(ctx, s, id)
}

func TestUnsubscribe_DuringAnOutage(t *testing.T) {
	t.Parallel()
	for name, endOutage := range map[string]func(*world, *unsubscribeOutage){
		"stored when the ledger returns": func(w *world, l *unsubscribeOutage) {
			l.down.Store(false)
			time.Sleep(time.Minute)
			if len(w.listSuppressions()) != 1 {
				w.t.Error("the running engine has not stored the unsubscribe")
			}
		},
		"stored during the drain": func(_ *world, l *unsubscribeOutage) {
			synctest.Wait()
			l.down.Store(false)
		},
		"a code to the address does not wait": func(w *world, l *unsubscribeOutage) {
			if got := w.waitEnded(w.accept(emailRequest("reset", "reset", "ann@example.com")).ID).State; got != notifier.StateSent {
				w.t.Errorf("got %s, want sent", got)
			}
			l.down.Store(false)
		},
		"stored before the next attempt, which delays nobody else": func(w *world, l *unsubscribeOutage) {
			ann := w.accept(emailRequest("digest", "ann", "Ann@example.com")).ID
			if got := w.waitEnded(w.accept(emailRequest("digest", "bob", "bob@example.com")).ID).State; got != notifier.StateSent {
				w.t.Errorf("another address: got %s, want sent", got)
			}
			time.Sleep(time.Minute)
			l.down.Store(false)
			if got := w.waitEnded(ann).State; got != notifier.StateSuppressed {
				w.t.Errorf("got %s, want suppressed", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "notifier.db")
				l := &unsubscribeOutage{}
				w := openWorld(t, path, withEmailLinks, func(c *delivery.Config, policies map[string]string) {
					policies["reset"] = policies["notes"] + "ignore_unsubscribes: true\n"
					l.faultyLedger = c.Ledger.Database().(*faultyLedger)
					c.Ledger = enginestore.NewHandle(l)
				})
				token := strings.TrimPrefix(w.sendAndReadLink("digest", "k", "ann@example.com"), publicURL+notifier.UnsubscribePath)
				l.down.Store(true)
				_, err := w.engine.Unsubscribe(token, "one click")
				if e, ok := errors.AsType[*notifier.Error](err); !ok || e.Code != notifier.CodeLedgerUnavailable {
					t.Errorf("got %v, want ledger_unavailable", err)
				}
				endOutage(w, l)
				w.stop()
				if got := openWorld(t, path, withEmailLinks).listSuppressions(); len(got) != 1 {
					t.Errorf("got %v, want one suppression", got)
				}
			})
		})
	}
}
