package dashboard

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestRepresentativeDelivery_HasTheSearchedPossibility(t *testing.T) {
	t.Parallel()
	n := &notifier.Notification{Deliveries: []notifier.DeliveryState{
		{Channel: notifier.ChannelEmail, State: notifier.StateSent, PossibleEffects: 1},
		{Channel: notifier.ChannelSMS, State: notifier.StateSent, PossibleEffects: 2},
		{Channel: notifier.ChannelAPNs, State: notifier.StateUnknown, PossibleEffects: 1},
	}}
	for possibly, want := range map[notifier.Possibility]notifier.Channel{
		"":                          notifier.ChannelEmail,
		notifier.PossiblyDuplicated: notifier.ChannelSMS,
		notifier.PossiblyLost:       notifier.ChannelAPNs,
	} {
		if got := representativeDelivery(n, notifier.Search{Possibly: possibly}).Channel; got != want {
			t.Errorf("possibly=%s: the row shows %s, want %s", possibly, got, want)
		}
	}
}
