package reach_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

func TestMayLackSend(t *testing.T) {
	t.Parallel()
	const pauseBegan = 10
	at := func(second int64) time.Time {
		if second == 0 {
			return time.Time{}
		}
		return time.Unix(second, 0)
	}
	for name, tc := range map[string]struct {
		accepted, scheduled, ended, resumed int64
		order                               notifier.Order
		cause                               notifier.PauseCause
		want                                bool
	}{
		"waiting":                             {accepted: 1, want: true},
		"waiting, send_first":                 {accepted: 1, order: notifier.OrderSendFirst, want: true},
		"waiting after the resume":            {accepted: 1, resumed: 20, want: true},
		"operator's pause":                    {accepted: 1, cause: notifier.PauseOperator},
		"due before the pause":                {accepted: 1, scheduled: 9, want: true},
		"due during the pause":                {accepted: 1, scheduled: 11},
		"ended before the pause":              {accepted: 1, ended: 9},
		"ended during the pause":              {accepted: 1, ended: 11, want: true},
		"accepted during the pause":           {accepted: 11, want: true},
		"accepted during the pause, not held": {accepted: 11, order: notifier.OrderSendFirst},
		"accepted before the resume":          {accepted: 19, resumed: 20, want: true},
		"accepted after the resume":           {accepted: 21, resumed: 20},
	} {
		n := notifier.Notification{
			Order:      cmp.Or(tc.order, notifier.OrderClaimFirst),
			AcceptedAt: at(tc.accepted),
			SendAt:     at(max(tc.accepted, tc.scheduled)),
		}
		d := notifier.DeliveryState{State: notifier.StatePending}
		if tc.ended != 0 {
			d = notifier.DeliveryState{State: notifier.StateExpired, EndedAt: at(tc.ended)}
		}
		p := notifier.Pause{
			Order:   notifier.OrderClaimFirst,
			Cause:   cmp.Or(tc.cause, notifier.PauseRewound),
			Since:   at(pauseBegan),
			EndedAt: at(tc.resumed),
		}
		if got := reach.MayLackSend(&n, &d, &p); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
