package repair

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/journal"
)

// newRestoredCopy is like newRestored, for a shared ledger. The field files is the original's journal.
func newRestoredCopy(t *testing.T) *restored {
	t.Helper()
	r := newRestored(t)
	r.Ledger.Shared = enginetest.Shared{Database: r.Ledger.Database}
	own := journal.NewFiles(t.TempDir(), journal.DefaultMaxSize, func() bool { return false })
	t.Cleanup(func() { enginetest.Must(t, own.Close()) })
	r.service.cfg.Journal = func(name string) journal.Log {
		if name == "" {
			return r.files
		}
		return own
	}
	return r
}

func countEntries(t *testing.T, log journal.Log, part journal.Part) (n int) {
	t.Helper()
	enginetest.Must(t, log.Read(t.Context(), part, 0, func(journal.Position, []byte) error {
		n++
		return nil
	}))
	return n
}

// An old primary can grant permits until it is fenced.
func TestReplay_RepeatsBeforeTheResume(t *testing.T) {
	t.Parallel()
	r := newRestoredCopy(t)
	r.replay()
	_, err := r.files.Append(t.Context(), journal.PartSends, r.encode(journal.Result, 1))
	enginetest.Must(t, err)
	enginetest.Must(t, r.service.PrepareResume(t.Context(), false, false))
	if got := r.State(r.delivery.ID).State; got != notifier.StateSent {
		t.Errorf("got %s, want sent", got)
	}
}

// A paused copy may be a staging copy, so the original still needs the choices of its outage.
func TestReplay_CopyLeavesUnstoredChoices(t *testing.T) {
	t.Parallel()
	r := newRestoredCopy(t)
	entry, err := r.service.codec.EncodeUnstored(&journal.Unstored{Arrived: time.Now(), Token: "token"})
	enginetest.Must(t, err)
	_, err = r.files.Append(t.Context(), journal.PartUnstored, entry)
	enginetest.Must(t, err)
	stored := 0
	r.service.cfg.AddUnstored = func(_ *journal.Unstored, done func()) {
		stored++
		done()
	}
	r.replay()
	if left := countEntries(t, r.files, journal.PartUnstored); stored != 1 || left != 1 {
		t.Errorf("the copy stored %d choices and left %d for the original, want 1 and 1", stored, left)
	}
}

// No background job runs here, so only the call itself can journal the erasure.
func TestJournal_ErasureIsAppendedBeforeItReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRestored(t)
		r.replay(r.encode(journal.Result, 1))
		r.service.JournalChoices()
		before := countEntries(t, r.files, journal.PartChoices)
		_, err := r.Ledger.Erase(t.Context(), []notifier.ID{r.delivery.ID.Notification}, "ops")
		enginetest.Must(t, err)
		if got := countEntries(t, r.files, journal.PartChoices) - before; got != 1 {
			t.Errorf("got %d new entries, want 1", got)
		}
	})
}
