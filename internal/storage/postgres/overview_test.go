package postgres_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func sentTally(at time.Time, n int64) []ledger.TenantTally {
	return []ledger.TenantTally{{Tenant: "shop", Tally: ledger.Tally{From: at, Type: "order_shipped", State: notifier.StateSent, Count: n}}}
}

func sumTallies(t *testing.T, l *postgres.Ledger) (sum int64) {
	t.Helper()
	got, err := l.Tallies(t.Context(), tally.Activity("shop"), time.Time{}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for i := range got {
		sum += got[i].Count
	}
	return sum
}

// Nodes that update the same minutes concurrently neither lose counts nor deadlock.
func TestTallies_ManyNodes(t *testing.T) {
	t.Parallel()
	const nodes, calls, kinds = 4, 10, 50
	url, now := pooledDatabase(t), time.Now()
	errs := make(chan error, nodes)
	for i := range nodes {
		l := openTestLedger(t, url)
		var all []ledger.TenantTally
		for kind := range kinds {
			one := sentTally(now, 1)[0]
			one.Type = strconv.Itoa((kind*7 + i*13) % kinds) // a different order on each node
			all = append(all, one)
		}
		go func() {
			for call := range calls {
				if err := l.AddTallies(t.Context(), ledger.Owner(strconv.Itoa(i)), int64(call+1), all); err != nil {
					errs <- err
					return
				}
			}
			errs <- nil
		}()
	}
	for range nodes {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if got := sumTallies(t, openTestLedger(t, url)); got != nodes*calls*kinds {
		t.Errorf("got %d, want %d", got, nodes*calls*kinds)
	}
}

// A node works before its role is granted access to the tally tables.
func TestTallies_WithoutPrivileges(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	node := nodeRoleURL(t, url)
	execSQL(t, url, `REVOKE ALL ON tally, tally_added FROM notifier_node`)
	l := openTestLedger(t, node)
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	if err := l.AddTallies(t.Context(), "me", 1, sentTally(time.Now(), 1)); !isPermissionDenied(err) {
		t.Errorf("got %v, want it refused, so that it is kept for later", err)
	}
	if got := sumTallies(t, l); got != 0 {
		t.Errorf("got %d, want nothing", got)
	}
	if err := ledgertest.RunJobs(t.Context(), l.RecordRetention(24*time.Hour)); err != nil {
		t.Error(err)
	}
}

// Tallies are deleted along with their day's partitions.
func TestTallies_EndWithTheRecords(t *testing.T) {
	t.Parallel()
	url, clock := privateDatabase(t), &skewedClock{-100 * 24 * time.Hour}
	old := openTestLedger(t, url, postgres.WithClock(clock.now))
	acceptAndComplete(t, old, "ann", notifier.StateSent)
	if err := old.AddTallies(t.Context(), "me", 1, sentTally(clock.now(), 5)); err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, `DELETE FROM idem`) // as if the keys had expired
	l := openTestLedger(t, nodeRoleURL(t, url))
	if err := l.AddTallies(t.Context(), "me", 2, sentTally(time.Now(), 7)); err != nil {
		t.Fatal(err)
	}
	if got := sumTallies(t, l); got != 12 {
		t.Errorf("got %d, want 12", got)
	}
	if dropped, _, err := l.TryDrop(t.Context(), 90*24*time.Hour); err != nil || len(dropped) == 0 {
		t.Fatalf("drop: got %v, %v; want the day of the first", dropped, err)
	}
	if err := ledgertest.RunJobs(t.Context(), l.RecordRetention(90*24*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if got := sumTallies(t, l); got != 7 {
		t.Errorf("got %d after the day was dropped, want 7", got)
	}
}

// Unresolved uses its index even if statistics show empty tables, and counts only the newest 10,000 deliveries.
func TestPlans_UnresolvedWithEmptyStatistics(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	url := privateDatabase(t)
	logPlans(t, url)
	l := openTestLedger(t, url)
	if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	c := connectDirectly(t, url)
	for _, statement := range slices.Concat([]string{`SET auto_explain.log_min_duration = -1`}, searchRowsSQL, []string{
		`UPDATE outcome SET state = 'unknown', reason = 'time_out' WHERE state = 'rejected'`,
		`DELETE FROM evidence e USING outcome o WHERE o.nid = e.nid AND o.state = 'unknown'`,
	}) {
		if _, err := c.Exec(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
	plans := func() []string {
		log, err := servertest.SharedPostgres(t).Log()
		if err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(strings.Split(log, " plan:"), func(plan string) bool { return !strings.Contains(plan, "date_trunc('hour'") })
	}
	before := len(plans())
	got, err := l.Unresolved(t.Context(), "shop")
	if err != nil || len(got) != 1 || got[0].Count != 50 || got[0].More {
		t.Errorf("got %+v, %v; want one group of 50", got, err)
	}
	for _, plan := range plans()[before:] {
		hit := buffers.FindStringSubmatch(plan)
		if hit == nil || strings.Contains(plan, "Seq Scan") {
			t.Errorf("got a plan that reads a table from end to end:\n%s", plan)
			continue
		}
		// The outcome table alone has over 1,000 pages.
		if n, err := strconv.Atoi(hit[1]); err != nil || n > 900 {
			t.Errorf("read %d pages, want some dozen for each of 50:\n%s", n, plan)
		}
	}
	if _, err := c.Exec(t.Context(), `UPDATE outcome SET state = 'dead' WHERE state = 'sent'`); err != nil {
		t.Fatal(err)
	}
	got, err = l.Unresolved(t.Context(), "shop")
	if err != nil || len(got) != 2 || got[0].Count != 10_000 || !got[0].More || got[1].Count != 50 || got[1].More {
		t.Errorf("got %+v, %v; want the newest 10,000 that died, and that there are more", got, err)
	}
}
