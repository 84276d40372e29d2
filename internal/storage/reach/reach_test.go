package reach_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// A message that arrived on another hop has reached the recipient. One that arrived on another device of the same hop
// does not replace the message to this device.
func TestRules_OtherDeviceIsNotAnotherHop(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		sentHop, failedHop int
		sentIsCopy         bool
		isOtherHop         bool
	}{
		"two devices without a route":   {},
		"two devices of the first hop":  {sentHop: 1, failedHop: 1},
		"two devices of the second hop": {sentHop: 2, failedHop: 2},
		"cc copy on another hop":        {sentHop: 1, failedHop: 2, sentIsCopy: true},
		"two hops":                      {sentHop: 1, failedHop: 2, isOtherHop: true},
	} {
		id := notifier.ID{1}
		all := []notifier.DeliveryState{
			{ID: notifier.DeliveryID{Notification: id}, State: notifier.StateSent, PossibleEffects: 1, Hop: tc.sentHop, Copy: tc.sentIsCopy},
			{ID: notifier.DeliveryID{Notification: id, Ordinal: 1}, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed, Hop: tc.failedHop},
		}
		for rule, got := range map[string]bool{
			"could be a duplicate":        reach.Repeats(all, 1, func(j int) bool { return reach.MayHaveArrived(&all[j]) }),
			"is superseded":               reach.Superseded(notifier.OrderSendFirst, all, 1),
			"refuses claim_first redrive": reach.CheckRedrive(notifier.OrderClaimFirst, all, 1, false) != nil,
			"refuses bulk redrive":        reach.CheckRedrive(notifier.OrderSendFirst, all, 1, true) != nil,
		} {
			if got != tc.isOtherHop {
				t.Errorf("%s: %s: got %t, want %t", name, rule, got, tc.isOtherHop)
			}
		}
	}
}
