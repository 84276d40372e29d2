package reach

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// A route has failed on two addresses of its first hop, and on its second hop. A bulk redrive selects the first address.
func TestCheckRedrive_RestartedRoute(t *testing.T) {
	t.Parallel()
	ended := time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)
	redriven := func(after time.Duration, by string) []notifier.ActView {
		return []notifier.ActView{{Act: notifier.ActRedrive, At: ended.Add(after), By: by}}
	}
	for _, c := range []struct {
		name              string
		sameHop, otherHop []notifier.ActView
		allowed           bool
	}{
		{"no redrive", nil, nil, true},
		{"other hop", nil, redriven(time.Minute, "ann"), false},
		{"other hop, before the failure", nil, redriven(-time.Minute, "ann"), true},
		{"other hop, by the route", nil, redriven(time.Minute, ByRoute), true},
		{"same hop with its fallback", redriven(time.Minute, "ann"), redriven(time.Minute, "ann"), true},
		{"other hop, then same hop", redriven(time.Hour, "ann"), redriven(time.Minute, "ann"), true},
		{"same hop, then other hop", redriven(time.Minute, "ann"), redriven(time.Hour, "ann"), false},
	} {
		all := []notifier.DeliveryState{
			{Hop: 1, State: notifier.StateUnknown, EndedAt: ended},
			{Hop: 1, State: notifier.StateRejected, Acts: c.sameHop},
			{Hop: 2, State: notifier.StateDead, Acts: c.otherHop},
		}
		if err := CheckRedrive(notifier.OrderSendFirst, all, 0, true); (err == nil) != c.allowed {
			t.Errorf("%s: got %v, want allowed=%v", c.name, err, c.allowed)
		}
	}
}

// The order of a hop's deliveries need not be the order in which they were redriven.
func TestCheckRedrive_UsesLatestRedriveOfHop(t *testing.T) {
	t.Parallel()
	ended := time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)
	redriven := func(hop int, after time.Duration) notifier.DeliveryState {
		acts := []notifier.ActView{{Act: notifier.ActRedrive, At: ended.Add(after)}}
		return notifier.DeliveryState{Hop: hop, State: notifier.StateDead, Acts: acts}
	}
	all := []notifier.DeliveryState{
		{Hop: 1, State: notifier.StateDead, EndedAt: ended},
		redriven(1, time.Minute),
		redriven(2, time.Hour),
		redriven(2, time.Second),
	}
	if err := CheckRedrive(notifier.OrderSendFirst, all, 0, true); err == nil {
		t.Error("got no error, want a conflict with the restart at the second hop")
	}
}
