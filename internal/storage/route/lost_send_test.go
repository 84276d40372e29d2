package route

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// newPendingNotification returns a notification that has count pending deliveries and no route.
func newPendingNotification(count uint16) *Notification {
	n := new(Notification)
	for ordinal := range count {
		d := new(Delivery)
		d.ID.Ordinal = ordinal
		d.View.State = notifier.StatePending
		n.Add(d, "", nil)
	}
	return n
}

// The statistics count each ending in a result, so a result must not repeat the earlier endings of its commit.
func TestRecordLostSend_ReportsOnlyItsOwnEnding(t *testing.T) {
	t.Parallel()
	n := newPendingNotification(2)
	for i, d := range n.Deliveries {
		ended := n.recordLostSend(d, time.Now()).Ended
		if len(ended) != 1 || ended[0].ID != d.ID {
			t.Errorf("delivery %d: got the endings %+v, want only its own", i, ended)
		}
	}
}

func TestRecordLostSend_CountsAPossibleEffect(t *testing.T) {
	t.Parallel()
	n := newPendingNotification(1)
	n.recordLostSend(n.Deliveries[0], time.Now())
	if got := n.Deliveries[0].View.PossibleEffects; got != 1 {
		t.Errorf("got %d possible effects, want 1", got)
	}
}

func TestRecordLostSend_StoresNoPositionWithoutARoute(t *testing.T) {
	t.Parallel()
	n := newPendingNotification(2)
	n.recordLostSend(n.Deliveries[0], time.Now())
	if n.Plan.Moved {
		t.Errorf("got the position %+v, want none", n.Position)
	}
}
