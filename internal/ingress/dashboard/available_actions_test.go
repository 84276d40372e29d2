package dashboard

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
)

func TestAvailableActions_ResolveAsSent(t *testing.T) {
	t.Parallel()
	bounce := []notifier.ReceiptView{{State: notifier.StateRejected}}
	for name, tc := range map[string]struct {
		delivery   notifier.DeliveryState
		bulk, want bool
	}{
		"expired after an unknown attempt":       {notifier.DeliveryState{State: notifier.StateExpired, PossibleEffects: 1}, false, true},
		"expired without an attempt":             {notifier.DeliveryState{State: notifier.StateExpired}, false, false},
		"dead with a failure receipt":            {notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1, Receipts: bounce}, false, false},
		"dead after two attempts and one bounce": {notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 2, Receipts: bounce}, false, true},
		"dead group":                             {notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1}, true, false},
		"unknown group":                          {notifier.DeliveryState{State: notifier.StateUnknown, PossibleEffects: 1}, true, true},
	} {
		n := &notifier.Notification{Order: notifier.OrderSendFirst, Deliveries: []notifier.DeliveryState{tc.delivery}}
		actions, _ := availableActions(n, &n.Deliveries[0], admin.Details{}, tc.bulk)
		if got := slices.Contains(actions, resolveSent); got != tc.want {
			t.Errorf("%s: offered is %t, want %t", name, got, tc.want)
		}
	}
}

func TestAvailableActions_BounceAfterAResolution(t *testing.T) {
	t.Parallel()
	d := notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1,
		Acts: []notifier.ActView{{Act: notifier.ActSent}}, Receipts: []notifier.ReceiptView{{State: notifier.StateRejected}}}
	n := &notifier.Notification{Recipient: "u_1", Order: notifier.OrderSendFirst, Deliveries: []notifier.DeliveryState{d}}
	if actions, _ := availableActions(n, &d, admin.Details{}, false); !slices.Equal(actions, []action{redrive}) {
		t.Errorf("got %v, want only a redrive", actions)
	}
}
