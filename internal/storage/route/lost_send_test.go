package route

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func listPauses(pauses ...notifier.Pause) ListPauses {
	return func(context.Context) ([]notifier.Pause, error) { return pauses, nil }
}

func TestMayHaveLostSend_AllowsResolvingAWaitingDelivery(t *testing.T) {
	t.Parallel()
	const lost = "add a lost attempt to 0, resolve 0, end 0 as sent"
	forced := notifier.Resolution{Sent: true, Force: true}
	restore := func(since time.Duration) notifier.Pause {
		return notifier.Pause{Cause: notifier.PauseRewound, Order: notifier.OrderClaimFirst, Since: at(since)}
	}
	for _, c := range []struct {
		name       string
		delivery   trait
		resolution notifier.Resolution
		pause      notifier.Pause
		plan, err  string
	}{
		{"accepted before the restore", due, forced, restore(0), lost, ""},
		{"accepted after the restore", due, forced, restore(-time.Second), "", "not ended"},
		{"accepted after the restore and held by its pause", claimFirst, forced, restore(-time.Second), lost, ""},
		{"operator's pause", due, forced, notifier.Pause{Cause: notifier.PauseOperator, Since: at(0)}, "", "not ended"},
		{"without force", due, notifier.Resolution{Sent: true}, restore(0), "", "not ended"},
		{"as not sent", due, notifier.Resolution{Force: true}, restore(0), "", "not ended"},
		{"in flight", inFlight, forced, restore(0), "", "not ended"},
		{"finished", unknown, forced, restore(0), "resolve 0", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			resolve, err := Resolve(t.Context(), &c.resolution, listPauses(c.pause))
			if err != nil {
				t.Fatal(err)
			}
			n := deliveries{unrouted(c.delivery), unrouted()}.load()
			for range 2 { // a repetition in the same commit adds no write
				wantError(t, resolve.Apply(n, "shop", 0, at(time.Minute)).Err, c.err)
			}
			wantPlan(t, n, c.plan, "closed")
		})
	}
}

func TestResolve_ReportsUnreadablePauses(t *testing.T) {
	t.Parallel()
	_, err := Resolve(t.Context(), &notifier.Resolution{Sent: true, Force: true}, func(context.Context) ([]notifier.Pause, error) {
		return nil, errors.New("connection lost")
	})
	wantError(t, err, "connection lost")
}

func TestStopRouteAt_AfterALostSend(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name           string
		deliveries     deliveries
		lost           []int
		plan, position string
	}{
		{"first hop", deliveries{hop(1), hop(2)}, []int{0}, "end 0 as sent, give up 1", "hop 1, check at 1m0s"},
		{"hop that awaits a receipt", deliveries{hop(1, awaitReceipt), hop(2)}, []int{0}, "end 0 as sent, give up 1", "hop 1, check at 1m0s"},
		{"fallback with another address", deliveries{hop(1), hop(2), hop(2), hop(3)}, []int{1},
			"end 1 as sent, give up 0, give up 3, start 2", "hop 2, check at 1m0s"},
		{"two of a fallback's three addresses", deliveries{hop(1), hop(2), hop(2), hop(2)}, []int{1, 2},
			"end 1 as sent, give up 0, end 2 as sent, start 3", "hop 2, check at 1m0s"},
		{"cc", deliveries{hop(1), hop(2), hop(2, cc)}, []int{2}, "end 2 as sent", "closed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := c.deliveries.load()
			for _, ordinal := range c.lost {
				n.recordLostSend(n.Deliveries[ordinal], at(time.Minute))
			}
			n.Plan.LostSends = nil
			n.Plan.Resolve = nil
			wantPlan(t, n, c.plan, c.position)
		})
	}
}

// The statistics count each ending in a result, so a result must not repeat the earlier endings of its commit.
func TestRecordLostSend_ReportsOnlyItsOwnEnding(t *testing.T) {
	t.Parallel()
	n := deliveries{unrouted(), unrouted()}.load()
	for i, d := range n.Deliveries {
		ended := n.recordLostSend(d, time.Now()).Ended
		if len(ended) != 1 || ended[0].ID != d.ID {
			t.Errorf("delivery %d: got the endings %+v, want only its own", i, ended)
		}
	}
}

func TestRecordLostSend_CountsAPossibleEffect(t *testing.T) {
	t.Parallel()
	n := deliveries{unrouted()}.load()
	n.recordLostSend(n.Deliveries[0], time.Now())
	if got := n.Deliveries[0].View.PossibleEffects; got != 1 {
		t.Errorf("got %d possible effects, want 1", got)
	}
}

func TestRecordLostSend_StoresNoPositionWithoutARoute(t *testing.T) {
	t.Parallel()
	n := deliveries{unrouted(), unrouted()}.load()
	n.recordLostSend(n.Deliveries[0], time.Now())
	if n.Plan.Moved {
		t.Errorf("got the position %+v, want none", n.Position)
	}
}
