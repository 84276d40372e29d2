package sqlite

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// runAt opens the ledger with its clock at the given time, calls run, and closes it.
func runAt(t *testing.T, path string, now time.Time, run func(*Ledger)) {
	t.Helper()
	l, err := Open(t.Context(), path, WithClock(func() time.Time { return now }))
	requireNoError(t, err)
	defer func() { requireNoError(t, l.Close()) }()
	run(l)
}

func sendTo(t *testing.T, l *Ledger, recipient string) {
	t.Helper()
	in := newIntent(recipient)
	in.Recipient = recipient
	in.Lease = ledger.FirstLease{Owner: "me", Count: 1}
	stored, err := l.Accept(t.Context(), []ledger.Intent{in})
	requireNoError(t, err)
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: stored[0].Leased[0].LeaseID(), State: notifier.StateSent}})
	requireNoError(t, err)
}

func expectMatches(t *testing.T, l *Ledger, f notifier.Filter, want int) {
	t.Helper()
	page, err := l.Search(t.Context(), notifier.Search{Tenant: "shop", Filter: f, Limit: 10})
	if err != nil || len(page.IDs) != want {
		t.Errorf("got %d matches, %v, want %d", len(page.IDs), err, want)
	}
}

func TestClockSetBack_FutureIDs(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	now := time.Now()
	runAt(t, path, now.AddDate(1, 0, 0), func(l *Ledger) { sendTo(t, l, "ann") })
	runAt(t, path, now, func(l *Ledger) {
		sendTo(t, l, "bob")
		expectMatches(t, l, notifier.Filter{Until: now.Add(time.Minute)}, 1)
		expectMatches(t, l, notifier.Filter{Until: now.Add(time.Minute), Recipient: "bob"}, 1)
		expectMatches(t, l, notifier.Filter{Until: now.Add(-time.Minute)}, 0)
	})
}

// A pause's ID advances the generator, so the next segment of the search index ends after the newest notification.
func TestClockSetBack_IDsFollowTheSearchIndex(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	now := time.Now()
	runAt(t, path, now, func(l *Ledger) { sendTo(t, l, "ann") })
	runAt(t, path, now.Add(2*time.Hour), func(l *Ledger) {
		_, err := l.Pause(t.Context(), notifier.Pause{Type: "other"})
		requireNoError(t, err)
		requireNoError(t, l.flushDirectory(t.Context()))
	})
	runAt(t, path, now.Add(time.Minute), func(l *Ledger) {
		sendTo(t, l, "bob")
		expectMatches(t, l, notifier.Filter{Recipient: "bob"}, 1)
	})
}

func TestClockSetBack_IDsFollowTheRetentionCursor(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	now := time.Now()
	for _, at := range []time.Time{now.Add(time.Hour), now} {
		runAt(t, path, at, func(l *Ledger) { sendTo(t, l, "ann") })
		runAt(t, path, now.AddDate(0, 0, 3), func(l *Ledger) {
			_, err := l.ExpireRecords(t.Context(), 24*time.Hour)
			requireNoError(t, err)
			expectMatches(t, l, notifier.Filter{}, 0)
		})
	}
}
