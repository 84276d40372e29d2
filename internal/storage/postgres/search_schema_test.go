package postgres_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func searchRecipients(t *testing.T, l *postgres.Ledger, f notifier.Filter) (to []string) {
	t.Helper()
	page, err := l.Search(t.Context(), notifier.Search{Tenant: "shop", Filter: f, Limit: 100})
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range page.IDs {
		n, err := l.Notification(t.Context(), "shop", id)
		if err != nil {
			t.Fatal(err)
		}
		to = append(to, n.Recipient)
	}
	return to
}

func acceptAndComplete(t *testing.T, l *postgres.Ledger, who string, s notifier.State) {
	t.Helper()
	in := newIntents(who+string(s), 1, notifier.OrderSendFirst)
	in[0].Recipient, in[0].Lease, in[0].ExpiresAt = who, ledger.FirstLease{Owner: "me", Count: 1}, time.Time{}
	stored, err := l.Accept(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: stored[0].Leased[0].LeaseID(), State: s}}); err != nil {
		t.Fatal(err)
	}
}

// Migration adds the search indexes to existing partitions without blocking writes, and later
// partitions get them too.
func TestMigrate_IndexesExistingPartitions(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l := openTestLedger(t, url)
	acceptAndComplete(t, l, "ann", notifier.StateDead)
	acceptAndComplete(t, l, "bob", notifier.StateSent)
	execSQL(t, url, `DROP INDEX outcome_state, outcome_reason, evidence_kind, evidence_reason`)
	// Simulate the index that an interrupted migration leaves.
	day := time.Now().UTC().Format("20060102")
	execSQL(t, url, `CREATE INDEX outcome_`+day+`_outcome_state ON outcome_`+day+` (state)`)

	// Building the indexes waits for this reader, but writes do not wait for the build.
	other := connectDirectly(t, url)
	tx, err := other.Begin(t.Context())
	if err == nil {
		_, err = tx.Exec(t.Context(), `SELECT count(*) FROM outcome`)
	}
	if err != nil {
		t.Fatal(err)
	}
	migrated := make(chan error, 1)
	go func() {
		_, err := postgres.Migrate(t.Context(), url)
		migrated <- err
	}()
	acceptAndComplete(t, l, "eve", notifier.StateDead)
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := <-migrated; err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, `SELECT make_partitions(current_date + 30, current_date + 30)`)
	var invalid int // a parent index is invalid until every partition has one
	if err := other.QueryRow(t.Context(), `SELECT count(*) FROM pg_index WHERE NOT indisvalid`).Scan(&invalid); err != nil || invalid != 0 {
		t.Errorf("got %d indexes that are not whole, %v", invalid, err)
	}
	if diff := cmp.Diff([]string{"eve", "ann"}, searchRecipients(t, l, notifier.Filter{State: notifier.StateDead})); diff != "" {
		t.Errorf("found (-want +got):\n%s", diff)
	}
	if again, err := postgres.Migrate(t.Context(), url); err != nil || len(again) != 0 {
		t.Errorf("migrate again: got %v, %v; want nothing to do", again, err)
	}
}

// Concurrent nodes add each directory segment once, without overlap. Searches then rely on the directory alone.
func TestDirectory(t *testing.T) {
	t.Parallel()
	url, clock := privateDatabase(t), new(skewedClock)
	nodes := [2]*postgres.Ledger{openTestLedger(t, url, postgres.WithClock(clock.now)), openTestLedger(t, url, postgres.WithClock(clock.now))}
	want := []string{}
	for round := range 3 {
		who := "u_" + strconv.Itoa(round)
		acceptAndComplete(t, nodes[0], who, notifier.StateSent)
		want = append(want, who)
		clock.add(2 * time.Hour)
		errs := make(chan error)
		for _, l := range nodes {
			go func() {
				err := ledgertest.RunJobs(t.Context(), l.Housekeeping())
				errs <- err
			}()
		}
		for range nodes {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
	}
	c := connectDirectly(t, url)
	var stretches, overlapping int
	if err := c.QueryRow(t.Context(), `SELECT count(*), count(*) FILTER (WHERE EXISTS (SELECT 1 FROM directory o WHERE o.page = 0 AND o.since > d.since AND o.since < d.until))
		FROM directory d WHERE page = 0`).Scan(&stretches, &overlapping); err != nil || stretches != len(want) || overlapping != 0 {
		t.Errorf("got %d stretches, %d of them overlapping, %v; want %d", stretches, overlapping, err, len(want))
	}
	for _, who := range want {
		if diff := cmp.Diff([]string{who}, searchRecipients(t, nodes[1], notifier.Filter{Recipient: who})); diff != "" {
			t.Errorf("found (-want +got):\n%s", diff)
		}
	}
	execSQL(t, url, `UPDATE directory SET entries = ''`)
	if got := searchRecipients(t, nodes[0], notifier.Filter{Recipient: want[0]}); got != nil {
		t.Errorf("got %v from an empty directory, want nothing: it is not what was looked at", got)
	}
}

// A node can search before its role is granted access to the directory.
func TestDirectory_WithoutPrivileges(t *testing.T) {
	t.Parallel()
	url, clock := privateDatabase(t), new(skewedClock)
	node := nodeRoleURL(t, url)
	execSQL(t, url, `REVOKE ALL ON directory FROM notifier_node`)
	l := openTestLedger(t, node, postgres.WithClock(clock.now))
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	clock.add(2 * time.Hour)
	if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff([]string{"ann"}, searchRecipients(t, l, notifier.Filter{Recipient: "ann"})); diff != "" {
		t.Errorf("found (-want +got):\n%s", diff)
	}
}

// Directory pages are deleted along with their day's partitions.
func TestDirectory_EndsWithTheRecords(t *testing.T) {
	t.Parallel()
	url, clock := privateDatabase(t), &skewedClock{-100 * 24 * time.Hour}
	l := openTestLedger(t, url, postgres.WithClock(clock.now))
	listed := func() (n int) {
		if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
			t.Fatal(err)
		}
		if err := connectDirectly(t, url).QueryRow(t.Context(), `SELECT count(*) FROM directory WHERE page = 0`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	clock.add(48 * time.Hour) // also expires the idempotency key
	if n := listed(); n != 1 {
		t.Fatalf("got %d stretches, want 1", n)
	}
	clock.skew = 0
	acceptAndComplete(t, l, "bob", notifier.StateSent)
	if dropped, _, err := l.TryDrop(t.Context(), 24*time.Hour); err != nil || len(dropped) == 0 {
		t.Fatalf("drop: got %v, %v; want the day of the first", dropped, err)
	}
	if err := ledgertest.RunJobs(t.Context(), l.RecordRetention(24*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if n := listed(); n != 0 {
		t.Errorf("got %d stretches after their day was dropped, want none", n)
	}
	if diff := cmp.Diff([]string{"bob"}, searchRecipients(t, l, notifier.Filter{})); diff != "" {
		t.Errorf("found (-want +got):\n%s", diff)
	}
}

type skewedClock struct{ skew time.Duration }

func (m *skewedClock) now() time.Time      { return time.Now().Add(m.skew) }
func (m *skewedClock) add(d time.Duration) { m.skew += d }
