package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// markedLedger wraps the real ledger to simulate lost commits.
type markedLedger struct {
	enginetest.Shared
	changes, trusted atomic.Int64

	mu      sync.Mutex
	given   int
	rewound bool
	// forgetful makes the ledger hide the pauses that operators created.
	forgetful bool
	// used makes the ledger report that it already holds notifications.
	used  bool
	asked []string
}

func (m *markedLedger) installInto(c *delivery.Config, _ map[string]string) {
	m.Database = c.Ledger.Database()
	c.Ledger = enginestore.NewHandle(m)
}

func (m *markedLedger) Mark(_ context.Context, was string) (string, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = append(m.asked, was)
	if was != "" && m.rewound {
		return "", false, nil
	}
	m.given++
	return fmt.Sprintf("mark %d", m.given), true, nil
}

func (m *markedLedger) Used(context.Context) (bool, error) { return m.used, nil }

func (m *markedLedger) Changes() int64      { return m.changes.Load() }
func (m *markedLedger) Trust(changes int64) { m.trusted.Store(changes) }

// Resume also records that an operator has accepted the rewound ledger.
func (m *markedLedger) Resume(ctx context.Context, id, by, why string) (notifier.Pause, bool, error) {
	p, ended, err := m.Database.Resume(ctx, id, by, why)
	if err == nil && p.Cause == notifier.PauseRewound {
		m.mu.Lock()
		m.rewound = false
		m.mu.Unlock()
	}
	return p, ended, err
}

func (m *markedLedger) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	list, err := m.Database.Pauses(ctx)
	if m.forgetful {
		list = slices.DeleteFunc(list, func(p notifier.Pause) bool { return p.Cause != notifier.PauseRewound })
	}
	return list, err
}

func (m *markedLedger) loseCommits() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rewound = true
}

// wantRewound checks that exactly one pause stops claim_first deliveries, and that the pause is not created again after
// it is resumed.
func wantRewound(t *testing.T, w *world, s *sharedStore) {
	t.Helper()
	w.awaitDegraded(s.reg, "paused", "ledger_rewound")
	held := w.accept(newRequest("nudge", "held")).ID
	w.wantSent("alert", "goes on")
	w.waitPaused(held) // it may have been leased briefly when the other pause ended
	list, err := w.engine.Pauses(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatalf("got the pauses %+v, %v; want one", list, err)
	}
	want := notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound}
	if diff := cmp.Diff(want, notifier.Pause{Type: list[0].Type, Order: list[0].Order, Cause: list[0].Cause}); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	w.resume(list[0].ID)
	if d := w.waitEnded(held); d.State != notifier.StateSent {
		t.Errorf("got %s %s after it was resumed, want sent", d.State, d.Reason)
	}
	s.withLock(func() { s.kept = "" }) // the mark reappears after the next check
	waitUntil(t, "a new mark is stored", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.kept != ""
	})
	if got := w.listDegraded(); len(got) != 0 {
		t.Errorf("degraded parts are %v after the resume, want none", got)
	}
}

func TestRewound_AtTheStartBeforeAnyLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := newWorld(t)
		persons := first.pause(notifier.Pause{Channel: notifier.ChannelAPNs}) // the paused deliveries stay due in the ledger
		due := first.accept(newRequest("nudge", "a")).ID
		first.stop()

		s, ledger := newSharedStore(), &markedLedger{rewound: true, forgetful: true}
		s.kept = "mark of a lost commit"
		w := openWorld(t, first.path, s.installInto, ledger.installInto)
		ledger.mu.Lock()
		if got := ledger.asked[0]; got != s.kept {
			t.Errorf("the first mark checked was %q, want the one in the store", got)
		}
		ledger.mu.Unlock()
		w.waitPaused(due) // leased and then requeued
		w.resume(persons.ID)
		if n := w.provider.requestCount(); n != 0 {
			t.Errorf("got %d requests, want none before it is resumed", n)
		}
		wantRewound(t, w, s)
		if d := w.waitEnded(due); d.State != notifier.StateSent {
			t.Errorf("got %s %s after it was resumed, want sent", d.State, d.Reason)
		}
	})
}

func TestRewound_WhileRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := newSharedStore(), &markedLedger{}
		w := newWorld(t, s.installInto, ledger.installInto)
		w.awaitDegraded(s.reg)
		ledger.loseCommits()
		wantRewound(t, w, s)
	})
}

// The ledger's commit position in Redis is not overwritten before it has been read, because that could hide lost
// commits.
func TestRewound_DetectedAfterRedisRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := newSharedStore(), &markedLedger{rewound: true}
		s.away, s.kept = true, "mark of a lost commit"
		w := newWorld(t, s.installInto, ledger.installInto)
		w.awaitDegraded(s.reg, "redis", "caps_rebuilding")
		ledger.mu.Lock()
		if len(ledger.asked) != 0 {
			t.Errorf("checked the marks %q while the store was unavailable, want none", ledger.asked)
		}
		ledger.mu.Unlock()
		s.withLock(func() { s.away = false })
		wantRewound(t, w, s)
	})
}

// After a failover, the new database server is trusted once it has been checked for lost commits.
func TestRewound_NewServerIsTrustedAfterCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := newSharedStore(), &markedLedger{}
		w := newWorld(t, s.installInto, ledger.installInto)
		for n := int64(1); n < 3; n++ {
			ledger.changes.Store(n)
			waitUntil(t, "it is trusted", func() bool { return ledger.trusted.Load() == n })
		}
		if got := w.listDegraded(); slices.Contains(got, "ledger_rewound") {
			t.Errorf("degraded parts are %v, want no ledger_rewound", got)
		}
	})
}

// A process that starts after the resume marks the same deliveries as possible duplicates.
func TestRewound_MarkSurvivesARestart(t *testing.T) {
	t.Parallel()
	const laterPauses = 201 // more than the ledger lists
	synctest.Test(t, func(t *testing.T) {
		first := newWorld(t)
		backlog := first.pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		before := first.accept(newRequest("nudge", "before")).ID
		<-time.After(time.Second)
		first.resume(first.pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound}).ID)
		<-time.After(time.Second)
		after := first.accept(newRequest("nudge", "after")).ID
		for range laterPauses {
			first.resume(first.pause(notifier.Pause{Type: "alert"}).ID)
		}
		first.stop()
		<-time.After(2 * time.Hour)

		w := openWorld(t, first.path)
		w.resume(backlog.ID)
		if got := w.firstAttempt(before).Reason; got != notifier.ReasonLedgerRewound {
			t.Errorf("accepted before the resume: got reason %q, want ledger_rewound", got)
		}
		if got := w.firstAttempt(after).Reason; got != notifier.ReasonNone {
			t.Errorf("accepted after the resume: got reason %q, want none", got)
		}
	})
}

// A restore's pause holds the send_first deliveries that were accepted before it, unless they are urgent.
func TestRewound_HoldsEarlierSendFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const common = "order: send_first\nexpires_after: 1h\ndata: {n: {required: true}}\n"
		w := newWorld(t, withPolicy("alert", common+"channels: [{channel: apns}]\n"),
			withPolicy("nudge", common+"channels: [{channel: apns}]\npriority: high\n"))
		schedule := func(typ, key string) notifier.ID {
			r := newRequest(typ, key)
			r.SendAt = w.engine.LedgerTime().Add(10 * time.Second)
			return w.accept(r).ID
		}
		held, urgent := schedule("alert", "held"), schedule("nudge", "urgent")
		<-time.After(time.Second)
		p := w.pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Why: "a test"})
		w.wantSent("alert", "new")
		if d := w.waitEnded(urgent); d.State != notifier.StateSent {
			t.Errorf("high priority: got %s, want sent during the pause", d.State)
		}
		w.waitPaused(held)
		// The end of another pause requeues the deliveries, which must be held again.
		w.resume(w.pause(notifier.Pause{Type: "alert"}).ID)
		<-time.After(time.Minute)
		n, err := w.engine.Notification(t.Context(), "default", held)
		if err != nil {
			t.Fatal(err)
		}
		if d := n.Deliveries[0]; d.Reason != notifier.ReasonPaused || d.NextAttemptAt != nil || len(d.Attempts) != 0 {
			t.Errorf("got %+v, want it paused without an end or an attempt", d)
		}
		w.resume(p.ID)
		if d := w.waitEnded(held); d.State != notifier.StateSent {
			t.Errorf("got %s after the resume, want sent", d.State)
		}
	})
}

// A restored suppression ends a held delivery only if it still exists when the operator resumes.
func TestRewound_HoldsSuppressedDeliveries(t *testing.T) {
	t.Parallel()
	const common = "channels: [{channel: apns}]\nexpires_after: 1h\ndata: {n: {required: true}}\n"
	for _, order := range []string{"claim_first", "send_first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, withPolicy("nudge", common+"order: "+order))
				schedule := func(address string) (notifier.ID, notifier.Suppression) {
					r := requestTo("nudge", address, address, time.Time{})
					r.SendAt = w.engine.LedgerTime().Add(10 * time.Second)
					return w.accept(r).ID, w.suppress(notifier.Suppression{Address: notifier.Address{Value: address}})
				}
				resubscribed, outdated := schedule("ann")
				unsubscribed, _ := schedule("bob")
				<-time.After(time.Second)
				p := w.pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Why: "a test"})
				<-time.After(time.Minute)

				notHeld := w.accept(requestTo("alert", "new", "bob", time.Time{})).ID
				if d := w.waitEnded(notHeld); d.State != notifier.StateSuppressed {
					t.Errorf("a new send_first delivery: got %s, want suppressed during the pause", d.State)
				}
				w.unsuppress(outdated.ID)
				w.resume(p.ID)
				if d := w.waitEnded(resubscribed); d.State != notifier.StateSent {
					t.Errorf("after the removal: got %s, want sent", d.State)
				}
				if d := w.waitEnded(unsubscribed); d.State != notifier.StateSuppressed {
					t.Errorf("without a removal: got %s, want suppressed", d.State)
				}
			})
		})
	}
}

// Only a ledger_rewound pause is subject to the check for another copy.
func TestCheckResume(t *testing.T) {
	t.Parallel()
	for _, cause := range []notifier.PauseCause{notifier.PauseRewound, notifier.PauseOperator} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharedStore()
			w := newWorld(t, s.installInto, (&markedLedger{}).installInto) // whose marks all count as another copy's
			id := w.pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: cause}).ID
			err := w.engine.CheckResume(t.Context(), id)
			problem, ok := errors.AsType[*notifier.Error](err)
			conflict := ok && problem.Code == notifier.CodeStateConflict
			if conflict != (cause == notifier.PauseRewound) || !conflict && err != nil {
				t.Errorf("%s: got %v", cause, err)
			}
			w.resume(id)
			if err := w.engine.CheckResume(t.Context(), id); err != nil {
				t.Errorf("%s, once it has ended: got %v", cause, err)
			}
		})
	}
}
