package reach_test

import (
	"fmt"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

func TestDescribeHop(t *testing.T) {
	type step struct {
		state  notifier.State
		reason notifier.Reason
		want   string
	}
	gaveUp := func(want string) step { return step{"suppressed", "gave_up", ": " + want} }
	sent := step{state: "sent"}
	late := gaveUp("its give_up_after deadline passed, so the route moved on")
	risky := gaveUp("skipped to avoid a duplicate, because step 1 may have arrived")
	for name, steps := range map[string][]step{
		"waiting":      {{"pending", "backoff", ""}, {"pending", "next_channel", ": waiting for the outcome of step 1"}},
		"first sent":   {sent, gaveUp("not needed, because step 1 was sent")},
		"second sent":  {late, sent, gaveUp("not needed, because step 2 was sent")},
		"two timeouts": {late, late, {"pending", "due", ""}},
		"bad address":  {{"rejected", "invalid_address", ": ended rejected (invalid_address), so the route moved on"}, sent},
		"in flight":    {{"sending", "", ": unfinished at its give_up_after deadline, so the next step started too"}, sent},
		"both sent":    {{"sent", "", ": confirmed only after the route had moved on"}, sent},
		"unknown":      {{"unknown", "reply_lost", ""}, risky, risky},
		"refused":      {{"rejected", "refused", ""}, risky},
		"capped":       {{"suppressed", "capped", ""}, gaveUp("skipped, because step 1 ended suppressed (capped)")},
		"cancelled":    {{"cancelled", "caller", ""}, {"cancelled", "caller", ""}},
	} {
		n := &notifier.Notification{}
		for i, s := range steps {
			n.Deliveries = append(n.Deliveries, notifier.DeliveryState{Hop: i + 1, State: s.state, Reason: s.reason})
		}
		redrive := notifier.DeliveryState{Hop: 1, State: "sent", RedriveOf: notifier.DeliveryID{Ordinal: 1}}
		n.Deliveries = append(n.Deliveries, redrive)
		for i, s := range steps {
			want := fmt.Sprintf("step %d of %d%s", i+1, len(steps), s.want)
			if got := reach.DescribeHop(n, &n.Deliveries[i]); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		if got := reach.DescribeHop(n, &redrive); got != "" {
			t.Errorf("%s: got %q for a redrive", name, got)
		}
	}
}
