package fanouts

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// slowPages is a ledger whose fan-outs have two pages, each of which takes longer than an ordinary read may.
type slowPages struct{ store.Database }

func (slowPages) FanoutPages(context.Context, string, string) ([]fanout.Page, error) {
	page := func(ctx context.Context) (fanout.Progress, error) {
		time.Sleep(2 * store.Timeout)
		return fanout.Progress{Counts: map[notifier.State]int{notifier.StateRejected: fanout.PageSize}}, ctx.Err()
	}
	return []fanout.Page{page, page}, nil
}

// Bounced members are read in full, and share a connection with every listing.
func TestCountMembers_SlowPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(store.New(slowPages{}), nil, slog.New(slog.DiscardHandler))
		p, err := s.countMembers("shop", fanout.ID("shop", "k"))
		if want := 2 * fanout.PageSize; err != nil || p.Recipients != want || p.Counts[notifier.StateRejected] != want {
			t.Errorf("got %+v, %v; want %d rejected recipients", p, err, want)
		}
	})
}
