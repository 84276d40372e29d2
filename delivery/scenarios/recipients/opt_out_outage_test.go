package recipients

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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// unsubscribeOutage fails the writes of unsubscribes while down is true.
type unsubscribeOutage struct {
	*deliverytest.FaultyLedger
	down atomic.Bool
}

func (l *unsubscribeOutage) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error) {
	if l.down.Load() {
		return s, errors.New("no server is writable")
	}
	return l.FaultyLedger.Unsubscribe(ctx, s, id)
}

func TestUnsubscribe_DuringAnOutage(t *testing.T) {
	t.Parallel()
	for name, endOutage := range map[string]func(*deliverytest.World, *unsubscribeOutage){
		"stored when the ledger returns": func(w *deliverytest.World, l *unsubscribeOutage) {
			l.down.Store(false)
			time.Sleep(time.Minute)
			if len(listSuppressions(w)) != 1 {
				w.T.Error("the running engine has not stored the unsubscribe")
			}
		},
		"stored during the drain": func(_ *deliverytest.World, l *unsubscribeOutage) {
			synctest.Wait()
			l.down.Store(false)
		},
		"a code to the address does not wait": func(w *deliverytest.World, l *unsubscribeOutage) {
			if got := w.WaitEnded(w.Accept(emailRequest("reset", "reset", "ann@example.com")).ID).State; got != notifier.StateSent {
				w.T.Errorf("got %s, want sent", got)
			}
			l.down.Store(false)
		},
		"stored before the next attempt, which delays nobody else": func(w *deliverytest.World, l *unsubscribeOutage) {
			ann := w.Accept(emailRequest("digest", "ann", "Ann@example.com")).ID
			if got := w.WaitEnded(w.Accept(emailRequest("digest", "bob", "bob@example.com")).ID).State; got != notifier.StateSent {
				w.T.Errorf("another address: got %s, want sent", got)
			}
			time.Sleep(time.Minute)
			l.down.Store(false)
			if got := w.WaitEnded(ann).State; got != notifier.StateSuppressed {
				w.T.Errorf("got %s, want suppressed", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "notifier.db")
				l := &unsubscribeOutage{}
				w := deliverytest.OpenWorld(t, path, withEmailLinks, func(c *delivery.Config, policies map[string]string) {
					policies["reset"] = policies["notes"] + "ignore_unsubscribes: true\n"
					l.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
					c.Ledger = enginestore.NewHandle(l)
				})
				token := strings.TrimPrefix(sendAndReadLink(w, "digest", "k", "ann@example.com"), publicURL+notifier.UnsubscribePath)
				l.down.Store(true)
				_, err := w.Engine.Unsubscribe(token, "one click")
				if e, ok := errors.AsType[*notifier.Error](err); !ok || e.Code != notifier.CodeLedgerUnavailable {
					t.Errorf("got %v, want ledger_unavailable", err)
				}
				endOutage(w, l)
				w.Stop()
				if got := listSuppressions(deliverytest.OpenWorld(t, path, withEmailLinks)); len(got) != 1 {
					t.Errorf("got %v, want one suppression", got)
				}
			})
		})
	}
}
