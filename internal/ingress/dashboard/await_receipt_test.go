package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestNotification_ExplainsAwaitedReceipt(t *testing.T) {
	t.Parallel()
	const advisesAgainstRedrive = "a redrive would be a duplicate"
	silent := notifier.DeliveryState{State: notifier.StateSent}
	delivered := notifier.DeliveryState{State: notifier.StateDelivered, Receipts: []notifier.ReceiptView{{At: time.Now(), State: notifier.StateDelivered}}}
	dead := notifier.DeliveryState{State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed}
	for name, tc := range map[string]struct {
		sms, email notifier.DeliveryState
		want       []string
	}{
		"waiting": {silent, notifier.DeliveryState{State: notifier.StatePending, Reason: notifier.ReasonNextChannel},
			[]string{"waiting for a receipt that reports step 1 as delivered"}},
		"failed fallback": {silent, dead,
			[]string{"no receipt reported it as delivered within give_up_after", "then redrive", "The recipient may get a duplicate"}},
		"late receipt": {delivered, dead, []string{advisesAgainstRedrive}},
	} {
		tc.sms.Channel, tc.sms.Account, tc.sms.Hop = notifier.ChannelSMS, "main", 1
		tc.sms.AwaitReceipt, tc.sms.PossibleEffects = true, 1
		tc.email.Channel, tc.email.Account, tc.email.Hop = notifier.ChannelEmail, "main", 2
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "login_code", Order: notifier.OrderSendFirst, Recipient: "u_1", AcceptedAt: time.Now()}, tc.sms, tc.email)
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, tc.want...)
		if tc.sms.State != notifier.StateDelivered && strings.Contains(page.text("main"), advisesAgainstRedrive) {
			t.Errorf("%s: the page takes an SMS without a receipt for an arrival: %s", name, page.text("main"))
		}
	}
}
