package delivery

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
)

type laneLedger struct {
	store.Database
	due   map[notifier.Lane]time.Time
	polls int
}

func (l *laneLedger) Lanes(context.Context) (map[notifier.Lane]time.Time, error) {
	l.polls++
	return l.due, nil
}

func (*laneLedger) Unpark(context.Context, notifier.Lane, int) (int, error) { return 0, nil }

// A node polls faster while a shared ledger has due deliveries and the node has free slots.
func TestPoll_FastWhileOthersLeaveWork(t *testing.T) {
	t.Parallel()
	const fast, slow = 20, 4 // polls in three seconds
	lane := notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}
	for _, c := range []struct {
		name  string
		due   time.Duration
		used  int
		alone bool
		want  int
	}{
		{"something is due", -time.Second, 0, false, fast},
		{"something will be due", time.Hour, 0, false, slow},
		{"every slot is taken", -time.Second, 4, false, slow},
		{"sole owner", -time.Second, 0, true, slow},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &laneLedger{due: map[notifier.Lane]time.Time{lane: time.Now().Add(c.due)}}
				e := newIdleEngine(t, Config{Ledger: store.NewHandle(l), SoleOwner: c.alone}, 4)
				for range c.used {
					if !e.accounts()[shop].Reserve(notifier.PriorityHigh) {
						t.Fatal("could not reserve a slot on an idle account")
					}
				}
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second+time.Millisecond)
				defer cancel()
				e.pollLoop(ctx)
				if l.polls < c.want || l.polls > c.want+1 {
					t.Errorf("got %d polls in three seconds, want %d", l.polls, c.want)
				}
			})
		})
	}
}

type timedLedger struct {
	enginetest.Shared
	off time.Duration
}

func (l *timedLedger) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	lanes, err := l.Lanes(ctx)
	return lanes, time.Now().Add(l.off), err
}

// Deliveries are dispatched when they are due by the ledger's clock, regardless of local time.
func TestPoll_DueByTheLedgersClock(t *testing.T) {
	t.Parallel()
	lane := func(p notifier.Priority) notifier.Lane {
		return notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: p}
	}
	for name, off := range map[string]time.Duration{"ahead": 40 * time.Second, "the same": 0, "behind": -40 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				ledgers := time.Now().Add(off).Round(0)
				l := &timedLedger{enginetest.Shared{Database: &laneLedger{due: map[notifier.Lane]time.Time{
					lane(notifier.PriorityNormal): ledgers, lane(notifier.PriorityBulk): ledgers.Add(10 * time.Second),
				}}}, off}
				e := newIdleEngine(t, Config{Ledger: store.NewHandle(l)}, 8)
				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				defer cancel()
				e.pollLoop(ctx)
				a := e.accounts()[shop]
				taken := a.Next().Lease
				if taken.Lane != notifier.PriorityNormal || taken.N == 0 {
					t.Fatalf("%d slots for %q, want some for the due lane", taken.N, taken.Lane)
				}
				a.Leased(taken, 0)
				if taken := a.Next().Lease; taken.N != 0 {
					t.Errorf("%d slots for %q, want none before the lane is due", taken.N, taken.Lane)
				}
				<-time.After(10 * time.Second)
				if taken := a.Next().Lease; taken.Lane != notifier.PriorityBulk || taken.N == 0 {
					t.Errorf("%d slots for %q, want some for the lane that became due", taken.N, taken.Lane)
				}
			})
		})
	}
}
