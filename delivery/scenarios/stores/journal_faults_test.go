package stores

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// unreadableJournal is a journal whose reads can fail, while its writes work.
type unreadableJournal struct {
	journal.Log
	failing atomic.Bool
}

func (j *unreadableJournal) Read(ctx context.Context, part journal.Part, after journal.Position, yield func(journal.Position, []byte) error) error {
	if j.failing.Load() {
		return errors.New("input/output error")
	}
	return j.Log.Read(ctx, part, after, yield)
}

// failingLostRecords is a ledger that can fail to read the records of lost deliveries.
type failingLostRecords struct {
	store.Database
	failing *atomic.Bool
}

func (l failingLostRecords) LostRecords(ctx context.Context, keys []journal.Digest) ([]journal.Record, error) {
	if l.failing.Load() {
		return nil, context.DeadlineExceeded
	}
	return l.Database.LostRecords(ctx, keys)
}

func TestJournal_CallWaitsForItsPermit(t *testing.T) {
	t.Parallel()
	runJournalScenario(t, "slow append", claimFirstPush, func(s *journalScenario) {
		s.journal.hanging.Store(true)
		id := s.Submit(deliverytest.NoteRequest("k"))
		s.WithLock(func() {
			if len(s.Calls) > 0 {
				s.T.Error("the provider was called while the permit's append was in flight")
			}
		})
		s.journal.hanging.Store(false)
		time.Sleep(5 * time.Second) // the first append times out
		s.WantEnd(id, "sent")
	})
}

func TestJournal_FailedReads(t *testing.T) {
	t.Parallel()
	req := deliverytest.NoteRequest("k")
	runJournalScenario(t, "heartbeats do not skip the gap of a failed replay", claimFirstPush, func(s *journalScenario) {
		reads := &unreadableJournal{Log: s.journal.Log}
		s.restart(func() { s.journal.Log = reads })
		s.WantEnd(s.Submit(req), "sent")
		reads.failing.Store(true)
		pause := s.restore()
		if !strings.Contains(pause.Report, "is being retried") {
			s.T.Errorf("got the report %q, want a failed repair", pause.Report)
		}
		time.Sleep(5 * time.Second)
		reads.failing.Store(false)
		time.Sleep(5 * time.Second)
		s.Resume(pause.ID)
		s.WantEnd(s.Submit(req), "sent")
		s.wantCallCount(1)
	})
	runJournalScenario(t, "resubmission waits until it can be checked", claimFirstPush, func(s *journalScenario) {
		var failing atomic.Bool
		configure := s.configure
		s.configure = func(c *delivery.Config, policies map[string]string) {
			configure(c, policies)
			c.Ledger = store.NewHandle(failingLostRecords{c.Ledger.Database(), &failing})
		}
		s.WantEnd(s.Submit(req), "sent")
		s.restoreAndResume("1 send,")
		failing.Store(true)
		id := s.Submit(req)
		s.wantCallCount(1)
		failing.Store(false)
		s.WantEnd(id, "sent")
		s.wantCallCount(1)
	})
}

func TestJournal_KeysExpireSeparately(t *testing.T) {
	t.Parallel()
	const policy = claimFirstPush + "expires_after: 1m\ntombstone: 1m\ndedupe_window: 10m"
	runJournalScenario(t, "key is reused while a later key is in its window", policy, func(s *journalScenario) {
		early, late := deliverytest.NoteRequest("early"), deliverytest.NoteRequest("late")
		s.WantEnd(s.Submit(early), "sent")
		time.Sleep(6 * time.Minute)
		s.WantEnd(s.Submit(late), "sent")
		s.restoreAndResume("2 sends")
		time.Sleep(6 * time.Minute)
		s.WantEnd(s.Submit(late), "sent")
		s.wantCallCount(2)
		s.WantEnd(s.Submit(early), "sent")
		s.wantCallCount(3)
	})
}

// absentJournal is a journal on a disk that is not mounted yet.
type absentJournal struct {
	journal.Log
	until time.Time
}

func (j absentJournal) Head(ctx context.Context) (journal.Head, error) {
	if time.Now().Before(j.until) {
		return journal.Head{}, fs.ErrNotExist
	}
	return j.Log.Head(ctx)
}

func TestJournal_LateDetection(t *testing.T) {
	t.Parallel()
	req := deliverytest.NoteRequest("k")
	runJournalScenario(t, "older file", claimFirstPush, func(s *journalScenario) {
		s.WantEnd(s.Submit(req), "sent")
		s.restart(func() {
			s.must(os.WriteFile(s.Path, s.backup, 0o600))
			s.journal.Log = absentJournal{s.journal.Log, time.Now().Add(time.Minute)}
		})
		time.Sleep(2 * time.Minute)
		if !slices.Contains(s.ListDegraded(), "ledger_rewound") {
			s.T.Errorf("got the problems %v, want ledger_rewound", s.ListDegraded())
		}
		s.WantEnd(s.Submit(req), "sent")
		s.wantCallCount(1)
	})
	runJournalScenario(t, "resumed without the journal", claimFirstPush, func(s *journalScenario) {
		s.WantEnd(s.Submit(req), "sent")
		s.restart(func() {
			s.must(os.WriteFile(s.Path, s.backup, 0o600))
			s.journal.Log = absentJournal{s.journal.Log, time.Now().Add(time.Minute)}
		})
		pause := s.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
		time.Sleep(10 * time.Second)
		s.Resume(pause.ID)
		time.Sleep(2 * time.Minute)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("later")), "sent")
	})
	runJournalScenario(t, "intact file", claimFirstPush, func(s *journalScenario) {
		s.restart(func() { s.journal.Log = absentJournal{s.journal.Log, time.Now().Add(time.Minute)} })
		time.Sleep(2 * time.Minute)
		s.WantEnd(s.Submit(req), "sent")
		s.restoreAndResume("Submit them again")
	})
}
