package notifier_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestFilter_Picks(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 5, 3, 14, 0, 0, 0, time.UTC)
	ended := notifier.DeliveryState{Channel: notifier.ChannelSMS, Account: "main", State: notifier.StateUnknown, Reason: notifier.ReasonTimeOut, EndedAt: at}
	found := ended
	found.Acts = []notifier.ActView{{Act: notifier.ActNotSent}}
	for name, c := range map[string]struct {
		filter notifier.Filter
		d      notifier.DeliveryState
		want   bool
	}{
		"empty filter":                    {notifier.Filter{}, ended, true},
		"every field matches":             {notifier.Filter{Channel: "sms", Account: "main", State: "unknown", Reason: "time_out", EndedSince: at, EndedUntil: at.Add(1), Unhandled: true}, ended, true},
		"another channel":                 {notifier.Filter{Channel: "email"}, ended, false},
		"another account":                 {notifier.Filter{Account: "second"}, ended, false},
		"another state":                   {notifier.Filter{State: "dead"}, ended, false},
		"another reason":                  {notifier.Filter{Reason: "reply_lost"}, ended, false},
		"ended before":                    {notifier.Filter{EndedSince: at.Add(1)}, ended, false},
		"ended exactly at EndedUntil":     {notifier.Filter{EndedUntil: at}, ended, false},
		"not ended":                       {notifier.Filter{EndedUntil: at}, notifier.DeliveryState{State: notifier.StatePending}, false},
		"handled, included":               {notifier.Filter{State: "unknown"}, found, true},
		"handled, excluded":               {notifier.Filter{State: "unknown", Unhandled: true}, found, false},
		"notification fields are ignored": {notifier.Filter{Type: "x", Recipient: "y", Address: "z", Since: at}, ended, true},
	} {
		if got := c.filter.Picks(&c.d); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
