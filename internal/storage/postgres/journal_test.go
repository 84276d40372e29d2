package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// wantStoresPosition checks whether StorePosition advances the position and clears the skips.
func wantStoresPosition(t *testing.T, when string, l *postgres.Ledger, name, mark string, want bool) {
	t.Helper()
	if err := l.StoreSkips(t.Context(), []journal.Skip{{Key: "ann"}}); err != nil {
		t.Fatal(err)
	}
	before, err := l.JournalState(t.Context())
	if err == nil {
		err = l.StorePosition(t.Context(), name, before.Position+1, mark)
	}
	if err != nil {
		t.Fatal(err)
	}
	after, err := l.JournalState(t.Context())
	stored := after.Position > before.Position
	cleared := len(after.Skips) == 0
	if err != nil || stored != want || cleared != want {
		t.Errorf("%s: got %+v, %v after %+v; want stored to be %t", when, after, err, before, want)
	}
}

func TestStorePosition(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, nodeRoleURL(t, privateDatabase(t)))
	mark := wantKnownMark(t, l, "")
	wantStoresPosition(t, "in normal service", l, "", mark, true)
	wantStoresPosition(t, "without a mark", l, "", "", false)
	wantStoresPosition(t, "with a later mark", l, "", "1.0.1000.-7", false)
	wantStoresPosition(t, "with a copy's mark", l, "", "1.0.1.7", false)
	wantStoresPosition(t, "with another name", l, "copy", mark, false)

	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	if err != nil {
		t.Fatal(err)
	}
	wantStoresPosition(t, "while paused", l, "", mark, false)
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	wantStoresPosition(t, "after the resume", l, "", mark, true)

	for _, want := range []journal.Position{0, 1} { // a repeated rename keeps the position
		if err := l.RenameJournal(t.Context(), "copy"); err != nil {
			t.Fatal(err)
		}
		if got, err := l.JournalState(t.Context()); err != nil || got.Name != "copy" || got.Position != want {
			t.Errorf("after a rename: got %+v, %v; want the position %d", got, err, want)
		}
		wantStoresPosition(t, "with the earlier name", l, "", mark, false)
		wantStoresPosition(t, "with the new name", l, "copy", mark, true)
	}
}

func TestStorePosition_LoadedFromADump(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	url := pooledDatabase(t)
	mark := wantKnownMark(t, openTestLedger(t, url), "")
	dump, _ := server.Dump(url) // servertest fails the test on errors
	copyURL := server.Database(t)
	_ = server.LoadDump(copyURL, dump)
	wantStoresPosition(t, "with the dump's own mark", openTestLedger(t, copyURL), "", mark, false)
}
