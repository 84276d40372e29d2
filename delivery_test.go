package notifier_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// Each notification, channel and attempt number has a distinct cap unit.
func TestCapUnit(t *testing.T) {
	t.Parallel()
	id := notifier.NewID(time.UnixMilli(1), 0, [8]byte{1})
	other := notifier.NewID(time.UnixMilli(2), 0, [8]byte{1})
	seen := map[string]bool{}
	for _, u := range []string{
		notifier.CapUnit(id, notifier.ChannelAPNs, 1),
		notifier.CapUnit(id, notifier.ChannelAPNs, 2),
		notifier.CapUnit(id, notifier.ChannelEmail, 1),
		notifier.CapUnit(other, notifier.ChannelAPNs, 1),
	} {
		if seen[u] {
			t.Errorf("two attempts share the unit %q", u)
		}
		seen[u] = true
	}
	if !seen[id.String()+":apns:1"] {
		t.Errorf("the unit format changed: %v", seen)
	}
}
