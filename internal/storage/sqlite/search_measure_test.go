//go:build measure

package sqlite

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// searchFill inserts the data that ledgertest.Filled describes, spread over the last twelve hours,
// after the first notification.
const searchFill = `CREATE TEMP TABLE filled AS WITH RECURSIVE i(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM i WHERE i < %rows - 1)
		SELECT i, %last + 1 + i AS n, %now - 43200000 + i * 43200000 / %rows AS ms, unhex(printf('%012x70008%015x', %now - 43200000 + i * 43200000 / %rows, i)) AS nid FROM i;
	INSERT INTO notification SELECT n, nid, 1, 'shop', 'filled-' || i, 'order_shipped', 'u_' || i, 'send_first', 'sha256:1', zeroblob(32), x'00', ms * 1000, 0, 0, 0, NULL FROM filled;
	INSERT INTO delivery SELECT n, 1, 1, '', '{"value":"u_' || i || '@example.com"}', '{"title":"Your order left"}', 'c', 'e', ms * 1000, NULL, NULL FROM filled;
	INSERT INTO outcome SELECT nid, 0, n, 'send_first', CASE i % 1000 WHEN 0 THEN 'rejected' WHEN 1 THEN 'unknown' ELSE 'sent' END,
		CASE i % 1000 WHEN 0 THEN 'refused' WHEN 1 THEN 'reply_lost' ELSE '' END, 1, NULL, 'me', 'complete', 0, 0, ms * 1000, 1, 'sent', '', '200', 'p', ms * 1000, 1, NULL, '' FROM filled;
	INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at)
		SELECT nid, 0, 0, 'p', CASE i % 1000 WHEN 2 THEN 'receipt_delivered' ELSE 'receipt_rejected' END, 'sent',
		CASE i % 1000 WHEN 2 THEN '' ELSE 'invalid_address' END, '', 'p', 0, ms * 1000 FROM filled WHERE i % 1000 IN (2, 3);
	DROP TABLE filled;`

// skewedLedger is a ledger whose clock can be advanced, to make periodic jobs due.
type skewedLedger struct {
	*Ledger
	by atomic.Int64
}

func openSkewed(t *testing.T, by time.Duration) *skewedLedger {
	t.Helper()
	s := new(skewedLedger)
	s.by.Store(int64(by))
	var err error
	s.Ledger, err = Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), WithClock(func() time.Time { return time.Now().Add(time.Duration(s.by.Load())) }))
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, s.Close()) })
	return s
}

// indexFilledRows adds the rows of searchFill to the directory, as Accept would have.
func indexFilledRows(w *writer) error {
	type person struct {
		id        notifier.ID
		recipient string
	}
	var all []person
	err := w.forEachRow(`SELECT nid, recipient FROM notification WHERE n > 1 ORDER BY n`, func(r row) error {
		all = append(all, person{idFromBytes(r.bytes(0)), r.str(1)})
		return nil
	})
	now := w.ids
	for some := range slices.Chunk(all, ledger.DirectoryStretch) {
		for i := range some {
			w.directory.startNotification(some[i].id)
			w.directory.open.AddType(some[i].id, "shop", "order_shipped")
			w.directory.open.Add(some[i].id, "shop", some[i].recipient, some[i].recipient+"@example.com")
		}
		if len(some) < ledger.DirectoryStretch {
			break // the last index segment stays in memory
		}
		w.ids.ms = some[len(some)-1].id.Time().UnixMilli()
		if _, err := w.writeStretch(); err != nil {
			return err
		}
		w.directory.closed = nil
	}
	w.ids = now
	return err
}

func newSearchLedger(t *testing.T, rows int) ledgertest.Filled {
	t.Helper()
	s := openSkewed(t, -13*time.Hour)
	first := newIntent("first") // creates the lookup rows that searchFill refers to
	first.Type = "digest"
	_, err := s.Accept(t.Context(), []ledger.Intent{first})
	requireNoError(t, err)
	s.by.Store(0)
	began := time.Now()
	requireNoError(t, s.writeAndWait(t.Context(), func(w *writer) error {
		w.directory.notifications = 0
		text := strings.NewReplacer("%rows", strconv.Itoa(rows), "%last", strconv.FormatInt(w.next, 10), "%now", strconv.FormatInt(time.Now().UnixMilli(), 10)).Replace(searchFill)
		w.next += int64(rows) + 1
		if err := w.execScript(text); err != nil {
			return err
		}
		return indexFilledRows(w)
	}))
	t.Logf("%d rows filled in and listed after %s", rows, time.Since(began).Round(time.Second))
	return ledgertest.Filled{Ledger: s.Ledger, Rows: rows}
}

// Search time does not grow with the ledger.
func TestMeasure_Search(t *testing.T) {
	rows := ledgertest.SearchRows(t)
	ledgertest.MeasureSearches(t, newSearchLedger(t, rows/10), newSearchLedger(t, rows))
}

// The search index of recipients and addresses adds at most 10% to the CPU time of Accept. The test isolates that cost
// by indexing the same notifications again. Other search indexes are written only when a delivery ends.
func TestMeasure_SearchAcceptance(t *testing.T) {
	const rounds, size = 20, 5000
	s := openSkewed(t, 0)
	var whole, directory []float64
	for round := range rounds + 1 {
		all := intentsWithDistinctRecipients(strconv.Itoa(round), size)
		began := ledgertest.ProcessorTime(t)
		for batch := range slices.Chunk(all, 50) {
			_, err := s.Accept(t.Context(), batch)
			requireNoError(t, err)
		}
		requireNoError(t, s.flushDirectory(t.Context()))
		accepted := ledgertest.ProcessorTime(t)
		requireNoError(t, s.writeAndWait(t.Context(), func(w *writer) error {
			for i := range all {
				id := w.ids.nextID(w.now)
				w.directory.startNotification(id)
				w.directory.open.AddType(id, all[i].Tenant, all[i].Type)
				w.directory.open.Add(id, all[i].Tenant, all[i].Recipient, all[i].Deliveries[0].Address.Value)
			}
			return nil
		}))
		requireNoError(t, s.flushDirectory(t.Context()))
		if round > 0 { // the first round warms up
			whole = append(whole, float64((accepted-began).Microseconds())/size)
			directory = append(directory, float64((ledgertest.ProcessorTime(t)-accepted).Microseconds())/size)
		}
	}
	slices.Sort(whole)
	slices.Sort(directory)
	with, own := whole[rounds/2], directory[rounds/2]
	t.Logf("an acceptance takes %.1f µs of processor time, %.1f of them for the directory: %+.1f %% (goal: within 10 %%)", with, own, 100*own/(with-own))
	if own > (with-own)/10 {
		t.Errorf("the directory takes %.1f µs of %.1f, want at most a tenth of the rest", own, with)
	}
}

// intentsWithDistinctRecipients returns n intents, each with a different recipient and address.
func intentsWithDistinctRecipients(prefix string, n int) []ledger.Intent {
	all := make([]ledger.Intent, n)
	for i := range all {
		all[i] = newIntent(prefix + "-" + strconv.Itoa(i))
		all[i].Recipient = notifier.Child(all[i].Key)[:24]
		all[i].Deliveries[0].Address.Value = all[i].Recipient + "@example.com"
	}
	return all
}
