package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
)

// flooredLane is a node that has sent messages, and has then polled often enough to keep a floor in their lane.
type flooredLane struct {
	*steppedDatabase
	l *postgres.Ledger
}

func newFlooredLane(t *testing.T) *flooredLane {
	f := &flooredLane{steppedDatabase: newSteppedDatabase(t)}
	f.l = f.openNode()
	f.setClock(time.Hour)
	f.must(f.l.Accept(t.Context(), f.intents("first", 0)))
	for range 20 {
		f.isDue()
	}
	f.sendOne()
	f.setClock(2 * time.Hour)
	if f.isDue() {
		t.Fatal("an empty lane is due")
	}
	return f
}

// intents returns one intent, which is scheduled if delay is positive.
func (f *flooredLane) intents(key string, delay time.Duration) []ledger.Intent {
	in := newIntents(key, 1, notifier.OrderSendFirst)
	in[0].ExpiresAt = f.now().Add(24 * time.Hour)
	if delay > 0 {
		in[0].SendAt = f.now().Add(delay)
	}
	return in
}

// commitLate stores a delivery as a transaction would that took its timestamps some time ago.
func (f *flooredLane) commitLate(by, delay time.Duration) {
	offset := time.Duration(f.offset.Load())
	f.setClock(offset - by)
	f.must(f.openNode().Accept(f.t.Context(), f.intents("late", delay)))
	f.setClock(offset)
}

func (f *flooredLane) isDue() bool {
	lanes, err := f.l.Lanes(f.t.Context())
	f.must(nil, err)
	due, ok := lanes[busyLane]
	return ok && !due.After(f.now())
}

// sendOne allows for the interval between lookbacks, but not for the minute after which a lease ignores the floors.
func (f *flooredLane) sendOne() {
	f.t.Helper()
	if !testkit.Within(30*time.Second, func() bool {
		leased, err := f.l.Lease(f.t.Context(), busyLane, 1, "me")
		f.must(nil, err)
		for _, d := range leased {
			f.must(f.l.Complete(f.t.Context(), "me", []ledger.Completion{{LeaseID: d.LeaseID(), State: notifier.StateSent}}))
		}
		return len(leased) == 1
	}) {
		f.t.Fatal("the delivery was not leased")
	}
}

func TestFloors_FindEveryRow(t *testing.T) {
	t.Parallel()
	for table, delay := range map[string]time.Duration{"queue": 0, "later": time.Millisecond} {
		for name, prepare := range map[string]func(*flooredLane){
			"slow commit": func(f *flooredLane) { f.commitLate(14*time.Second, delay) },
			"stalled commit": func(f *flooredLane) {
				f.commitLate(10*time.Minute, delay)
				if f.isDue() {
					f.t.Error("the poll read below the floor")
				}
				postgres.AgeFloors(f.l, 45*time.Second)
			},
			"failover that brings back a finished row": func(f *flooredLane) {
				f.commitLate(10*time.Minute, delay)
				postgres.CountFailover(f.l)
			},
			"clock set back": func(f *flooredLane) {
				f.setClock(time.Minute)
				f.commitLate(time.Second, delay)
			},
		} {
			t.Run(fmt.Sprint(table, "/", name), func(t *testing.T) {
				t.Parallel()
				f := newFlooredLane(t)
				prepare(f)
				for poll := range 2 { // the second starts from the new floor
					if !f.isDue() {
						t.Fatalf("poll %d missed the delivery", poll)
					}
				}
				f.sendOne()
			})
		}
	}
}

// A floor stays at the first pending row, however long that waits.
func TestFloors_StopAtPendingRows(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, time.Minute} {
		t.Run(delay.String(), func(t *testing.T) {
			t.Parallel()
			f := newFlooredLane(t)
			f.must(f.l.Accept(t.Context(), f.intents("waiting", delay)))
			for hours := range time.Duration(3) {
				f.setClock((3 + hours) * time.Hour)
				if !f.isDue() {
					t.Fatalf("the delivery was not due after %d hours", 1+hours)
				}
			}
			f.sendOne()
		})
	}
}
