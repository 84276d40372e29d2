package delivery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/ledger"
)

func TestBulkActions_LedgerWithOnlyPublicInterfaces(t *testing.T) {
	t.Parallel()
	type public interface {
		delivery.Ledger
		ledger.Searcher
		ledger.Resolver
		ledger.Redriver
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) { c.Ledger = struct{ public }{c.Ledger.(public)} })
		w.provider.answer = script(lostReply)
		for i := range 25 { // more than one page
			req := request("alert", key(i))
			req.SendAt = time.Now().Add(time.Hour)
			w.accept(req)
		}
		w.unknown("lost")
		all := selection(notifier.Filter{})
		got, err := w.engine.CancelAll(t.Context(), all, notifier.Cancellation{Reason: notifier.ReasonCaller})
		w.wantActed(got, err, notifier.Acted{Done: 25})
		got, err = w.engine.ResolveAll(t.Context(), all, notifier.Resolution{Force: true}, &notifier.Redrive{})
		w.wantActed(got, err, notifier.Acted{Done: 1, Redriven: 1})
	})
}
