package stores

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// wantRewound checks that exactly one pause stops claim_first deliveries, and that the pause is not created again after
// it is resumed.
func wantRewound(t *testing.T, w *deliverytest.World, s *deliverytest.SharedStore) {
	t.Helper()
	awaitDegraded(w, s.Reg, "paused", "ledger_rewound")
	held := w.Accept(deliverytest.NewRequest("nudge", "held")).ID
	w.WantSent("alert", "goes on")
	w.WaitPaused(held) // it may have been leased briefly when the other pause ended
	list, err := w.Engine.Pauses(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatalf("got the pauses %+v, %v; want one", list, err)
	}
	want := notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound}
	if diff := cmp.Diff(want, notifier.Pause{Type: list[0].Type, Order: list[0].Order, Cause: list[0].Cause}); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	w.Resume(list[0].ID)
	if d := w.WaitEnded(held); d.State != notifier.StateSent {
		t.Errorf("got %s %s after it was resumed, want sent", d.State, d.Reason)
	}
	s.WithLock(func() { s.Kept = "" }) // the mark reappears after the next check
	deliverytest.WaitUntil(t, "a new mark is stored", func() bool {
		s.Mu.Lock()
		defer s.Mu.Unlock()
		return s.Kept != ""
	})
	if got := w.ListDegraded(); len(got) != 0 {
		t.Errorf("degraded parts are %v after the resume, want none", got)
	}
}

func TestRewound_AtTheStartBeforeAnyLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := deliverytest.NewWorld(t)
		persons := first.Pause(notifier.Pause{Channel: notifier.ChannelAPNs}) // the paused deliveries stay due in the ledger
		due := first.Accept(deliverytest.NewRequest("nudge", "a")).ID
		first.Stop()

		s, ledger := deliverytest.NewSharedStore(), &deliverytest.MarkedLedger{Rewound: true, Forgetful: true}
		s.Kept = "mark of a lost commit"
		w := deliverytest.OpenWorld(t, first.Path, s.InstallInto, ledger.InstallInto)
		ledger.Mu.Lock()
		if got := ledger.Asked[0]; got != s.Kept {
			t.Errorf("the first mark checked was %q, want the one in the store", got)
		}
		ledger.Mu.Unlock()
		w.WaitPaused(due) // leased and then requeued
		w.Resume(persons.ID)
		if n := w.Provider.RequestCount(); n != 0 {
			t.Errorf("got %d requests, want none before it is resumed", n)
		}
		wantRewound(t, w, s)
		if d := w.WaitEnded(due); d.State != notifier.StateSent {
			t.Errorf("got %s %s after it was resumed, want sent", d.State, d.Reason)
		}
	})
}

func TestRewound_WhileRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := deliverytest.NewSharedStore(), &deliverytest.MarkedLedger{}
		w := deliverytest.NewWorld(t, s.InstallInto, ledger.InstallInto)
		awaitDegraded(w, s.Reg)
		ledger.LoseCommits()
		wantRewound(t, w, s)
	})
}

// The ledger's commit position in Redis is not overwritten before it has been read, because that could hide lost
// commits.
func TestRewound_DetectedAfterRedisRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := deliverytest.NewSharedStore(), &deliverytest.MarkedLedger{Rewound: true}
		s.Away, s.Kept = true, "mark of a lost commit"
		w := deliverytest.NewWorld(t, s.InstallInto, ledger.InstallInto)
		awaitDegraded(w, s.Reg, "redis", "caps_rebuilding")
		ledger.Mu.Lock()
		if len(ledger.Asked) != 0 {
			t.Errorf("checked the marks %q while the store was unavailable, want none", ledger.Asked)
		}
		ledger.Mu.Unlock()
		s.WithLock(func() { s.Away = false })
		wantRewound(t, w, s)
	})
}

// After a failover, the new database server is trusted once it has been checked for lost commits.
func TestRewound_NewServerIsTrustedAfterCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ledger := deliverytest.NewSharedStore(), &deliverytest.MarkedLedger{}
		w := deliverytest.NewWorld(t, s.InstallInto, ledger.InstallInto)
		for n := int64(1); n < 3; n++ {
			ledger.ChangeCount.Store(n)
			deliverytest.WaitUntil(t, "it is trusted", func() bool { return ledger.Trusted.Load() == n })
		}
		if got := w.ListDegraded(); slices.Contains(got, "ledger_rewound") {
			t.Errorf("degraded parts are %v, want no ledger_rewound", got)
		}
	})
}

// A process that starts after the resume marks the same deliveries as possible duplicates.
func TestRewound_MarkSurvivesARestart(t *testing.T) {
	t.Parallel()
	const laterPauses = 201 // more than the ledger lists
	synctest.Test(t, func(t *testing.T) {
		first := deliverytest.NewWorld(t)
		backlog := first.Pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		before := first.Accept(deliverytest.NewRequest("nudge", "before")).ID
		<-time.After(time.Second)
		first.Resume(first.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound}).ID)
		<-time.After(time.Second)
		after := first.Accept(deliverytest.NewRequest("nudge", "after")).ID
		for range laterPauses {
			first.Resume(first.Pause(notifier.Pause{Type: "alert"}).ID)
		}
		first.Stop()
		<-time.After(2 * time.Hour)

		w := deliverytest.OpenWorld(t, first.Path)
		w.Resume(backlog.ID)
		if got := firstAttempt(w, before).Reason; got != notifier.ReasonLedgerRewound {
			t.Errorf("accepted before the resume: got reason %q, want ledger_rewound", got)
		}
		if got := firstAttempt(w, after).Reason; got != notifier.ReasonNone {
			t.Errorf("accepted after the resume: got reason %q, want none", got)
		}
	})
}

// A restore's pause holds the send_first deliveries that were accepted before it, unless they are urgent.
func TestRewound_HoldsEarlierSendFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const common = "order: send_first\nexpires_after: 1h\ndata: {n: {required: true}}\n"
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", common+"channels: [{channel: apns}]\n"),
			deliverytest.WithPolicy("nudge", common+"channels: [{channel: apns}]\npriority: high\n"))
		schedule := func(typ, key string) notifier.ID {
			r := deliverytest.NewRequest(typ, key)
			r.SendAt = w.Engine.LedgerTime().Add(10 * time.Second)
			return w.Accept(r).ID
		}
		held, urgent := schedule("alert", "held"), schedule("nudge", "urgent")
		<-time.After(time.Second)
		p := w.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Why: "a test"})
		w.WantSent("alert", "new")
		if d := w.WaitEnded(urgent); d.State != notifier.StateSent {
			t.Errorf("high priority: got %s, want sent during the pause", d.State)
		}
		w.WaitPaused(held)
		// The end of another pause requeues the deliveries, which must be held again.
		w.Resume(w.Pause(notifier.Pause{Type: "alert"}).ID)
		<-time.After(time.Minute)
		n, err := w.Engine.Notification(t.Context(), "default", held)
		if err != nil {
			t.Fatal(err)
		}
		if d := n.Deliveries[0]; d.Reason != notifier.ReasonPaused || d.NextAttemptAt != nil || len(d.Attempts) != 0 {
			t.Errorf("got %+v, want it paused without an end or an attempt", d)
		}
		w.Resume(p.ID)
		if d := w.WaitEnded(held); d.State != notifier.StateSent {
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
				w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", common+"order: "+order))
				schedule := func(address string) (notifier.ID, notifier.Suppression) {
					r := deliverytest.RequestTo("nudge", address, address, time.Time{})
					r.SendAt = w.Engine.LedgerTime().Add(10 * time.Second)
					return w.Accept(r).ID, w.Suppress(notifier.Suppression{Address: notifier.Address{Value: address}})
				}
				resubscribed, outdated := schedule("ann")
				unsubscribed, _ := schedule("bob")
				<-time.After(time.Second)
				p := w.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Why: "a test"})
				<-time.After(time.Minute)

				notHeld := w.Accept(deliverytest.RequestTo("alert", "new", "bob", time.Time{})).ID
				if d := w.WaitEnded(notHeld); d.State != notifier.StateSuppressed {
					t.Errorf("a new send_first delivery: got %s, want suppressed during the pause", d.State)
				}
				w.Unsuppress(outdated.ID)
				w.Resume(p.ID)
				if d := w.WaitEnded(resubscribed); d.State != notifier.StateSent {
					t.Errorf("after the removal: got %s, want sent", d.State)
				}
				if d := w.WaitEnded(unsubscribed); d.State != notifier.StateSuppressed {
					t.Errorf("without a removal: got %s, want suppressed", d.State)
				}
			})
		})
	}
}

// Only a ledger_rewound pause is subject to the check for another copy.
func TestPrepareResume(t *testing.T) {
	t.Parallel()
	for _, cause := range []notifier.PauseCause{notifier.PauseRewound, notifier.PauseOperator} {
		synctest.Test(t, func(t *testing.T) {
			s := deliverytest.NewSharedStore()
			w := deliverytest.NewWorld(t, s.InstallInto, (&deliverytest.MarkedLedger{}).InstallInto) // whose marks all count as another copy's
			id := w.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: cause}).ID
			err := w.Engine.PrepareResume(t.Context(), id, false)
			problem, ok := errors.AsType[*notifier.Error](err)
			conflict := ok && problem.Code == notifier.CodeStateConflict
			if conflict != (cause == notifier.PauseRewound) || !conflict && err != nil {
				t.Errorf("%s: got %v", cause, err)
			}
			w.Resume(id)
			if err := w.Engine.PrepareResume(t.Context(), id, false); err != nil {
				t.Errorf("%s, once it has ended: got %v", cause, err)
			}
		})
	}
}
