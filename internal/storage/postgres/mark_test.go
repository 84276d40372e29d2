package postgres_test

import (
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func wantKnownMark(t *testing.T, l *postgres.Ledger, was string) string {
	t.Helper()
	is, known, err := l.Mark(t.Context(), was)
	if err != nil || !known {
		t.Fatalf("mark %q: got known %v, %v; want it known", was, known, err)
	}
	return is
}

func wantUnknownMark(t *testing.T, l *postgres.Ledger, was string) {
	t.Helper()
	if is, known, err := l.Mark(t.Context(), was); err != nil || known {
		t.Fatalf("mark %q: got %q, known %v, %v; want it unknown", was, is, known, err)
	}
}

func acceptOne(t *testing.T, l *postgres.Ledger, prefix string) {
	t.Helper()
	if _, err := l.Accept(t.Context(), newIntents(prefix, 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
}

func TestMark_AdvancesOnlyAfterCommits(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, nodeRoleURL(t, pooledDatabase(t)))
	first := wantKnownMark(t, l, "")
	if got := wantKnownMark(t, l, first); got != first {
		t.Errorf("got %s while nothing was committed, want %s still", got, first)
	}
	acceptOne(t, l, "a")
	second := wantKnownMark(t, l, first)
	if second == first {
		t.Error("a commit did not move the mark on")
	}
	wantKnownMark(t, l, first) // older marks stay valid
	if _, _, err := l.Mark(t.Context(), "nonsense"); err == nil {
		t.Error("no error for what is no mark")
	}
}

// Marks that nodes issue concurrently are distinct, and valid on every node.
func TestMark_ManyNodes(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	nodes := []*postgres.Ledger{openTestLedger(t, url), openTestLedger(t, url), openTestLedger(t, url)}
	var mu sync.Mutex
	newest := wantKnownMark(t, nodes[0], "")
	seen := map[string]bool{newest: true}
	var all sync.WaitGroup
	for n, l := range nodes {
		all.Go(func() {
			for i := range 10 {
				acceptOne(t, l, strconv.Itoa(n)+"-"+strconv.Itoa(i)+"-")
				mu.Lock()
				was := newest
				mu.Unlock()
				is, known, err := l.Mark(t.Context(), was)
				mu.Lock()
				if err != nil || !known || seen[is] {
					t.Errorf("mark %s: got %s, known %v, %v; want a new one", was, is, known, err)
				}
				newest, seen[is] = is, true
				mu.Unlock()
			}
		})
	}
	all.Wait()
	for mark := range seen {
		wantKnownMark(t, nodes[0], mark)
	}
}

// A restored ledger rejects a mark issued after the backup, even once it has issued as many marks
// again, until an operator resumes it.
func TestMark_RestoredLedger(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	server := servertest.NewPostgres(t)
	url := createMigratedDatabase(t, server)
	l := openTestLedger(t, url)
	acceptOne(t, l, "before")
	old := wantKnownMark(t, l, "")
	backup := filepath.Join(t.TempDir(), "backup")
	if err := server.BaseBackup(backup); err != nil {
		t.Fatal(err)
	}
	acceptOne(t, l, "lost")
	lost := wantKnownMark(t, l, old)
	l.Close()
	if err := server.RestoreFrom(backup); err != nil {
		t.Fatal(err)
	}

	l = openTestLedger(t, url)
	wantUnknownMark(t, l, lost)
	newest := wantKnownMark(t, l, old)
	for i := range 5 { // like a node that has only an old mark
		acceptOne(t, l, "after"+strconv.Itoa(i))
		newest = wantKnownMark(t, l, newest)
	}
	wantUnknownMark(t, l, lost)

	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	if err != nil {
		t.Fatal(err)
	}
	wantUnknownMark(t, l, lost)
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	next := wantKnownMark(t, l, lost)
	acceptOne(t, l, "resumed")
	wantKnownMark(t, l, next)

	// Restoring again also undoes the resume.
	l.Close()
	if err := server.RestoreFrom(backup); err != nil {
		t.Fatal(err)
	}
	wantUnknownMark(t, openTestLedger(t, url), next)
}

// Resuming an ordinary pause does not make an unknown mark valid.
func TestMark_OnlyItsOwnPauseCounts(t *testing.T) {
	t.Parallel()
	l, other := openTestLedger(t, pooledDatabase(t)), openTestLedger(t, pooledDatabase(t))
	acceptOne(t, other, "a")
	strange := wantKnownMark(t, other, "")
	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	wantUnknownMark(t, l, strange)
}

func TestUsed_OnceSomethingWasAccepted(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, nodeRoleURL(t, pooledDatabase(t)))
	for _, want := range []bool{false, true} {
		got, err := l.Used(t.Context())
		if err != nil || got != want {
			t.Errorf("got used %v, %v, want %v", got, err, want)
		}
		acceptOne(t, l, "a")
	}
}
