package request

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
)

func TestIntent_AwaitReceiptNeedsALaterAddress(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": "route: first\n" +
		"channels: [{channel: email, account: main, give_up_after: 1m, await_receipt: true}, {channel: apns, account: shop}]"})
	for name, tc := range map[string]struct {
		push []notifier.Address
		want []bool
	}{
		"both addresses":  {[]notifier.Address{{Value: "a"}}, []bool{true, false}},
		"no push address": {nil, []bool{false}},
	} {
		req := newsRequest()
		req.To[notifier.ChannelEmail] = []notifier.Address{{Value: "c"}}
		req.To[notifier.ChannelAPNs] = tc.push
		var got []bool
		for _, d := range mustIntent(t, r, req).Deliveries {
			got = append(got, d.Terms.AwaitReceipt)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
