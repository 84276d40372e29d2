//go:build measure

package measure

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

var readRows = flag.Int("reads.rows", 1_000_000, "members of the larger fan-out in TestMeasureReads, which also has a tenth as many suppressions")

const (
	// maxListCost and maxCountCost limit the CPU time of "list -csv" and of counting a fan-out, as multiples of a backup's.
	maxListCost  = 4.0
	maxCountCost = 1.0
	// maxCountTime limits how long the progress of a fan-out of up to a million takes.
	maxCountTime = 2 * time.Second
	// maxSuppressionGrowth limits how much more a listed suppression may cost among ten times as many.
	maxSuppressionGrowth = 1.5
)

// readsLedger holds the statements that differ between the ledgers.
type readsLedger struct {
	name string
	fill func(*testing.T, copies) *exportWorld
	// addFanout takes the fan-out's ID. addReceipts reports every email as delivered, except each fiftieth, which bounced.
	addFanout, addReceipts string
	// addSuppressions takes the numbers of the first and last one.
	addSuppressions string
}

func readsLedgers() []readsLedger {
	const (
		fanoutColumns      = `INSERT INTO fanout (tenant, id, key, type, fingerprint, created_at, closes_at) VALUES ('default', '%s', 'campaign', 'receipt', `
		receiptColumns     = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at) `
		suppressionColumns = `INSERT INTO suppression (id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, account, at, since) `
		receipts           = `SELECT nid, 0, 0, provider_id, CASE row_number() OVER (ORDER BY nid) % 50 WHEN 0 THEN 'receipt_rejected' ELSE 'receipt_delivered' END,
			'sent', '', '250', provider_id, finished_at, finished_at FROM outcome`
		suppression = `'default', 'subject' || i, 'reader' || i || '@example.org', '', 'email', '', 'unsubscribe', '', 'import', '', `
	)
	return []readsLedger{{
		name: "SQLite", fill: fillSQLite,
		addFanout:   fanoutColumns + `x'00', (unixepoch() - 86400) * 1000000, (unixepoch() + 86400) * 1000000)`,
		addReceipts: receiptColumns + receipts,
		addSuppressions: `WITH RECURSIVE s(i) AS (SELECT %d UNION ALL SELECT i + 1 FROM s WHERE i < %d) ` + suppressionColumns +
			`SELECT printf('sup_%%025d0', i), ` + suppression + `unixepoch() * 1000000, unixepoch() * 1000000 FROM s`,
	}, {
		name: "Postgres", fill: fillPostgres,
		addFanout:       fanoutColumns + `'', now() - interval '1 day', now() + interval '1 day')`,
		addReceipts:     receiptColumns + receipts,
		addSuppressions: suppressionColumns + `SELECT 'sup_' || lpad(i::text, 25, '0') || '0', ` + suppression + `now(), now() FROM generate_series(%d, %d) i`,
	}}
}

// TestMeasureReads_Fanout compares counting a fan-out, and listing it as CSV, with a backup.
func TestMeasureReads_Fanout(t *testing.T) {
	id := fanout.ID("default", "campaign")
	for _, l := range readsLedgers() {
		for _, rows := range []int{*readRows / 10, *readRows} {
			t.Run(fmt.Sprint(l.name, "/", rows), func(t *testing.T) {
				w := l.fill(t, copies{rows: rows, batch: 500, key: `'` + id + `/' || hash`})
				w.executeWhileStopped(fmt.Sprintf(l.addFanout, id))
				sent := w.countFanout(id, map[notifier.State]int{notifier.StateSent: rows})
				w.executeWhileStopped(l.addReceipts)
				reported := w.countFanout(id, map[notifier.State]int{notifier.StateDelivered: rows - rows/50, notifier.StateRejected: rows / 50})
				backup := w.run(io.Discard, w.backup...).cpu
				t.Logf("a backup of %d emails and their receipts takes %s of CPU time", rows, backup)
				wantCostRatio(t, "counting without receipts", sent, backup, maxCountCost)
				wantCostRatio(t, "counting with receipts", reported, backup, maxCountCost)
				wantCostRatio(t, "list -csv", w.read(1, 1, "list", "-csv").cpu, backup, maxListCost)
			})
		}
	}
}

// TestMeasureReads_Suppressions compares the cost of a listed suppression in a long list and in a tenth of it.
func TestMeasureReads_Suppressions(t *testing.T) {
	for _, l := range readsLedgers() {
		t.Run(l.name, func(t *testing.T) {
			w := l.fill(t, copies{rows: 1, batch: 1, key: "hash"})
			few, many := *readRows/100, *readRows/10
			w.executeWhileStopped(fmt.Sprintf(l.addSuppressions, 1, few))
			floor := w.listSuppressions(few)
			w.executeWhileStopped(fmt.Sprintf(l.addSuppressions, few+1, many))
			wantCostRatio(t, "a suppression among "+strconv.Itoa(many), w.listSuppressions(many), floor, maxSuppressionGrowth)
		})
	}
}

func wantCostRatio(t *testing.T, what string, cost, floor time.Duration, limit float64) {
	t.Helper()
	ratio := float64(cost) / float64(floor)
	t.Logf("%s: %s of CPU time against %s (× %.2f)", what, cost, floor, ratio)
	if ratio > limit {
		t.Errorf("%s: want at most × %.1f", what, limit)
	}
}

func (w *exportWorld) executeWhileStopped(statements string) {
	w.Stop()
	if err := w.execute(statements); err != nil {
		w.T.Fatal(err)
	}
	w.Start()
	w.awaitQuiet()
}

// awaitQuiet waits until the work that follows a start has ended, so that its CPU time is not measured.
func (w *exportWorld) awaitQuiet() {
	const interval = time.Second
	for busy := interval; busy > interval/10; {
		before := e2e.CPUTimeOf(w.T, w.pids())
		<-time.After(interval)
		busy = e2e.CPUTimeOf(w.T, w.pids()) - before
	}
}

// countFanout checks a fan-out's progress, and returns the CPU time of the servers.
func (w *exportWorld) countFanout(id string, want map[notifier.State]int) time.Duration {
	var f fanout.Fanout
	before, began := e2e.CPUTimeOf(w.T, w.pids()), time.Now()
	resp, err := w.RequestJSON(http.MethodGet, "/v1/fanouts/"+id, "", &f)
	took, cpu := time.Since(began), e2e.CPUTimeOf(w.T, w.pids())-before
	if err != nil {
		w.T.Fatal(err)
	}
	if f.Progress == nil {
		w.T.Fatalf("got %s and no progress after %s", resp.Status, took)
	}
	if diff := cmp.Diff(want, f.Progress.Counts); diff != "" {
		w.T.Errorf("counts (-want +got):\n%s", diff)
	}
	w.T.Logf("the progress %v arrived after %s", f.Progress.Counts, took.Round(time.Millisecond))
	if took > maxCountTime && w.rows <= 1_000_000 {
		w.T.Errorf("want the progress within %s", maxCountTime)
	}
	return cpu
}

// listSuppressions lists all n suppressions, and returns the CPU time of the servers for each.
func (w *exportWorld) listSuppressions(n int) time.Duration {
	var out bytes.Buffer
	before := e2e.CPUTimeOf(w.T, w.pids())
	w.run(&out, w.Bin, "suppressions", "-json", "-server", w.URL())
	cpu := e2e.CPUTimeOf(w.T, w.pids()) - before
	if got := strings.Count(out.String(), notifier.SuppressionPrefix); got != n {
		w.T.Fatalf("got %d suppressions, want %d", got, n)
	}
	return cpu / time.Duration(n)
}
