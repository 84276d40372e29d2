package stores

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// faultyJournal is a journal whose appends can fail or hang.
type faultyJournal struct {
	journal.Log
	failing, hanging atomic.Bool
}

func (j *faultyJournal) Append(ctx context.Context, part journal.Part, data []byte) (journal.Position, error) {
	if j.hanging.Load() {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	if j.failing.Load() {
		return 0, errors.New("permission denied")
	}
	return j.Log.Append(ctx, part, data)
}

// journalScenario is a scenario whose ledger has a journal, and can go back to a backup. It starts with one.
type journalScenario struct {
	*deliverytest.Scenario
	journal   *faultyJournal
	configure deliverytest.Option
	backup    []byte
}

func runJournalScenario(t *testing.T, name, policy string, test func(*journalScenario)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			files := journal.NewFiles(t.TempDir(), journal.DefaultMaxSize, func() bool { return false })
			s := &journalScenario{Scenario: &deliverytest.Scenario{Start: time.Now()}, journal: &faultyJournal{Log: files}}
			t.Cleanup(func() { _ = files.Close() })
			s.configure = func(c *delivery.Config, policies map[string]string) {
				policies["note"] = policy + "\ndata: {n: {required: true}}\n"
				c.Journal = func(string) journal.Log { return s.journal }
				c.LinkSecret = []byte(strings.Repeat("secret", 6))
				c.Kinds[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}
				c.Accounts = map[notifier.Channel]map[string]delivery.Account{
					notifier.ChannelAPNs:  {"shop": {Channel: s.Scenario}},
					notifier.ChannelEmail: {"main": {Channel: s.Scenario}},
				}
			}
			s.World = deliverytest.OpenWorld(t, testkit.LedgerFile(t, sqlite.Open), s.configure)
			s.backUp()
			test(s)
		})
	})
}

func (s *journalScenario) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// restart runs a function while the engine is stopped.
func (s *journalScenario) restart(meanwhile func()) {
	s.T.Helper()
	s.Stop()
	meanwhile()
	s.World = deliverytest.OpenWorld(s.T, s.Path, s.configure)
}

func (s *journalScenario) backUp() {
	s.T.Helper()
	s.restart(func() {
		var err error
		s.backup, err = os.ReadFile(s.Path)
		s.must(err)
	})
}

// restore replaces the ledger with the backup, and returns the pause that the engine then creates.
func (s *journalScenario) restore(skips ...journal.Skip) notifier.Pause {
	s.T.Helper()
	s.restart(func() {
		s.must(os.WriteFile(s.Path, s.backup, 0o600))
		s.must(sqlite.Update(s.T.Context(), s.Path, func(l *sqlite.Ledger) error { return l.StoreSkips(s.T.Context(), skips) }))
	})
	pauses, err := s.Ledger.Pauses(s.T.Context())
	s.must(err)
	i := slices.IndexFunc(pauses, func(p notifier.Pause) bool { return p.Cause == notifier.PauseRewound })
	if i < 0 {
		s.T.Fatalf("got the pauses %+v, want one for the restore", pauses)
	}
	return pauses[i]
}

// restoreAndResume also checks a part of the report.
func (s *journalScenario) restoreAndResume(report string, skips ...journal.Skip) {
	s.T.Helper()
	pause := s.restore(skips...)
	if !strings.Contains(pause.Report, report) {
		s.T.Errorf("got the report %q, want %q", pause.Report, report)
	}
	s.Resume(pause.ID)
}

// wantCallCount checks the length of the providers' log, once the engine is idle.
func (s *journalScenario) wantCallCount(want int) {
	s.T.Helper()
	time.Sleep(time.Second)
	s.WithLock(func() {
		if len(s.Calls) != want {
			s.T.Errorf("got the calls %+v, want %d", s.Calls, want)
		}
	})
}

func (s *journalScenario) cancel(id notifier.ID, by string) {
	s.T.Helper()
	_, err := s.Engine.Cancel(s.T.Context(), "default", id, notifier.Cancellation{Reason: notifier.ReasonOperator, By: by})
	s.must(err)
}

func (s *journalScenario) resolveAsNotSent(id notifier.ID) {
	s.T.Helper()
	_, _, err := s.Engine.Resolve(s.T.Context(), "default", notifier.Resolution{ID: notifier.DeliveryID{Notification: id}, By: "ops", Force: true})
	s.must(err)
}

// scheduledNote returns a request that is due after a delay.
func scheduledNote(key string, delay time.Duration) notifier.Request {
	req := deliverytest.NoteRequest(key)
	req.SendAt = time.Now().Add(delay)
	return req
}
