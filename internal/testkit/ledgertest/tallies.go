package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

func newTally(at time.Time, s notifier.State, r notifier.Reason, n int64) ledger.Tally {
	return ledger.Tally{From: at, Type: "order_shipped", Channel: lane.Channel, State: s, Reason: r, Count: n}
}

// addTallies stores a process's numbered batch of counts for the default tenant.
func (w *world) addTallies(by ledger.Owner, number int64, add ...ledger.Tally) {
	w.Helper()
	of := make([]ledger.TenantTally, len(add))
	for i := range add {
		of[i] = ledger.TenantTally{Tenant: tenant, Tally: add[i]}
	}
	if err := w.l.AddTallies(w.ctx, by, number, of); err != nil {
		w.Fatalf("add tallies: %v", err)
	}
}

func (w *world) wantTallies(since time.Time, step time.Duration, want ...ledger.Tally) {
	w.Helper()
	got, err := w.l.Tallies(w.ctx, tally.Activity(tenant), since, step)
	if err != nil {
		w.Fatalf("tallies: %v", err)
	}
	wantEqual(w, "tallies since "+since.Format(time.RFC3339)+" by "+step.String(), got, want)
}

var tallyRows = []row{
	{"counts of several processes are summed by minute and hour", func(w *world) {
		at := w.clock.Now().Truncate(time.Hour)
		repeat := ledger.Tally{From: at, Type: "order_shipped", Count: 2}
		w.addTallies(me, 1, newTally(at.Add(59*time.Second), notifier.StatePending, "", 3), newTally(at, notifier.StatePending, "", 1), repeat)
		w.addTallies(you, 1, newTally(at, notifier.StatePending, "", 10), newTally(at.Add(time.Minute), notifier.StateUnknown, notifier.ReasonTimeOut, 1))
		w.addTallies(me, 2, newTally(at.Add(time.Minute), notifier.StateUnknown, notifier.ReasonReplyLost, 1), newTally(at.Add(time.Hour), notifier.StateSent, "", 7))
		w.wantTallies(at, time.Minute, repeat, newTally(at, notifier.StatePending, "", 14),
			newTally(at.Add(time.Minute), notifier.StateUnknown, notifier.ReasonReplyLost, 1), newTally(at.Add(time.Minute), notifier.StateUnknown, notifier.ReasonTimeOut, 1),
			newTally(at.Add(time.Hour), notifier.StateSent, "", 7))
		w.wantTallies(at, time.Hour, repeat, newTally(at, notifier.StatePending, "", 14),
			newTally(at, notifier.StateUnknown, notifier.ReasonReplyLost, 1), newTally(at, notifier.StateUnknown, notifier.ReasonTimeOut, 1),
			newTally(at.Add(time.Hour), notifier.StateSent, "", 7))
	}},
	{"a query that starts within an interval includes that whole interval", func(w *world) {
		at := w.clock.Now().Truncate(time.Hour)
		for i := range 4 {
			w.addTallies(me, int64(i+1), newTally(at.Add(time.Duration(i)*5*time.Minute), notifier.StateSent, "", 1))
		}
		w.wantTallies(at.Add(14*time.Minute+59*time.Second), 10*time.Minute, newTally(at.Add(10*time.Minute), notifier.StateSent, "", 2))
		w.wantTallies(time.Time{}, 24*time.Hour, newTally(at.Truncate(24*time.Hour), notifier.StateSent, "", 4))
		w.wantTallies(at.Add(time.Hour), time.Minute)
	}},
	{"a retried batch of counts is added once", func(w *world) {
		sent := newTally(w.clock.Now().Truncate(time.Minute), notifier.StateSent, "", 1)
		for range 2 {
			w.addTallies(me, 7, sent)
		}
		w.addTallies(you, 7, sent)
		w.addTallies(me, 7, sent)
		w.addTallies(me, 8, sent)
		sent.Count = 3
		w.wantTallies(sent.From, time.Minute, sent)
	}},
	{"tenants have separate counts", func(w *world) {
		sent := newTally(w.clock.Now().Truncate(time.Minute), notifier.StateSent, "", 1)
		if err := w.l.AddTallies(w.ctx, me, 1, []ledger.TenantTally{{Tenant: "other", Tally: sent}, {Tenant: invalidText, Tally: sent}}); err != nil {
			w.Fatal(err)
		}
		w.wantTallies(sent.From, time.Minute)
	}},
	{"a query's step must be a positive number of whole minutes", func(w *world) {
		for _, step := range []time.Duration{0, -time.Minute, time.Second, 90 * time.Second} {
			_, err := w.l.Tallies(w.ctx, tally.Activity(tenant), w.clock.Now(), step)
			if e, ok := err.(*notifier.Error); !ok || e.Code != notifier.CodeInvalid || e.Field != "step" {
				w.Errorf("%s: got %v, want it refused by name", step, err)
			}
		}
	}},
}
