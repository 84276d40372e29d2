package reach

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestResendable_DoubtfulAddress(t *testing.T) {
	t.Parallel()
	failure := []notifier.ReceiptView{{State: notifier.StateRejected, Reason: notifier.ReasonRefused}}
	for _, tc := range []struct {
		channel  notifier.Channel
		reason   notifier.Reason
		receipts []notifier.ReceiptView
		want     bool
	}{
		{notifier.ChannelSMS, notifier.ReasonRefused, failure, true},
		{notifier.ChannelSMS, notifier.ReasonRefused, nil, false},
		{notifier.ChannelEmail, notifier.ReasonRefused, failure, false},
		{notifier.ChannelEmail, notifier.ReasonForbiddenAddress, nil, true},
	} {
		d := notifier.DeliveryState{Channel: tc.channel, State: notifier.StateRejected, Reason: tc.reason, Receipts: tc.receipts}
		if got := Resendable(&d); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}
