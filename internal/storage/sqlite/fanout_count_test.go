package sqlite

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

func TestFanoutPages_MoreThanOnePage(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	id := fanout.ID("shop", "campaign")
	intents := make([]ledger.Intent, fanout.PageSize+1)
	for i := range intents {
		intents[i] = newIntent(fanout.MemberKey(id, fmt.Sprint(i)))
	}
	_, err = l.Accept(t.Context(), intents)
	requireNoError(t, err)
	pages, err := l.FanoutPages(t.Context(), "shop", id)
	requireNoError(t, err)
	pending := 0
	for _, page := range pages {
		counted, err := page(t.Context())
		requireNoError(t, err)
		pending += counted.Counts[notifier.StatePending]
	}
	if len(pages) != 2 || pending != len(intents) {
		t.Errorf("got %d pending members in %d pages, want %d in 2", pending, len(pages), len(intents))
	}
}
