package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// The search index names only milliseconds. A search scans each of them once, and looks up only its candidates.
func TestSearch_WorkInLargeBatches(t *testing.T) {
	t.Parallel()
	const batches, size = 4, 1000
	clock := ledgertest.NewClock()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), WithClock(clock.Now))
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, l.Close()) })
	for batch := range batches {
		intents := make([]ledger.Intent, size)
		for i := range intents {
			in := newIntent(fmt.Sprint(batch, "-", i))
			in.Recipient = "others"
			switch {
			case i == 1:
				in.Recipient = "rare"
				in.Type = "invoice"
			case i%100 == 0:
				in.Recipient = "frequent"
				in.Deliveries[0].Address.Value = "frequent@example.com"
			}
			intents[i] = in
		}
		_, err := l.Accept(t.Context(), intents)
		requireNoError(t, err)
		clock.Add(time.Millisecond)
	}
	requireNoError(t, l.flushDirectory(t.Context()))
	for name, c := range map[string]struct {
		filter               notifier.Filter
		found, maxCandidates int
	}{
		"frequent recipient":    {notifier.Filter{Recipient: "frequent"}, 20, 40},
		"frequent address":      {notifier.Filter{Address: "frequent@example.com"}, 20, 40},
		"recipient and state":   {notifier.Filter{Recipient: "frequent", State: notifier.StateDead}, 0, 40},
		"rare recipient":        {notifier.Filter{Recipient: "rare"}, batches, batches},
		"rare type":             {notifier.Filter{Type: "invoice"}, batches, batches},
		"unknown recipient":     {notifier.Filter{Recipient: "nobody"}, 0, 0},
		"recipient of the rest": {notifier.Filter{Recipient: "others"}, 20, 1000},
	} {
		tx, err := l.reads.BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true})
		requireNoError(t, err)
		s := &notifier.Search{Tenant: "shop", Filter: c.filter, Limit: 20}
		k := &countingReader{searchReader: &searchReader{tx: tx, s: s, from: ledger.SourcesOf(s), rows: map[notifier.ID]int64{}}}
		page, err := ledger.Search(t.Context(), s, k)
		requireNoError(t, errors.Join(err, tx.Rollback()))
		if len(page.IDs) != c.found || k.candidates > c.maxCandidates {
			t.Errorf("%s: found %d of %d candidates, want %d of at most %d", name, len(page.IDs), k.candidates, c.found, c.maxCandidates)
		}
	}
}

// countingReader counts the candidates that a search looks up.
type countingReader struct {
	*searchReader
	candidates int
}

func (k *countingReader) Read(ctx context.Context, ids []notifier.ID) ([]ledger.Seen, error) {
	k.candidates += len(ids)
	return k.searchReader.Read(ctx, ids)
}
