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

func TestCap_RetryCounter(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		limit, want int
		then        notifier.CapRule
		channel     notifier.Channel
		separate    bool
	}{
		{1, 1, notifier.CapSuppress, notifier.ChannelSMS, true},
		{2, 1, notifier.CapSuppress, notifier.ChannelSMS, true},
		{10, 9, notifier.CapDefer, notifier.ChannelEmail, true},
		{10, 9, notifier.CapPause, notifier.ChannelEmail, true},
		{10, 9, notifier.CapSuppress, notifier.ChannelWebhook, true},
		{10, 10, notifier.CapDefer, notifier.ChannelWebhook, false},
	} {
		c := notifier.Cap{Name: "c", Key: "key", Slot: "slot", Limit: tc.limit, Window: time.Hour, Then: tc.then, Scope: notifier.ScopeAddress}
		want := c
		want.Limit = tc.want
		if tc.separate {
			want.Name = "c/retries"
			want.Key = "key/retries"
		}
		if got, separate := c.RetryCounter(tc.channel); got != want || separate != tc.separate {
			t.Errorf("%+v: got %+v and %t, want %+v", tc, got, separate, want)
		}
	}
}
