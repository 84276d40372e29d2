package dashboard_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestMissingSMS(t *testing.T) {
	t.Parallel()
	then := time.Now().Add(-time.Hour)
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: then, ExpiresAt: then.Add(time.Minute)},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StateRejected, Reason: notifier.ReasonRefused,
			Receipts: []notifier.ReceiptView{{At: then, State: notifier.StateRejected, ProviderStatus: "undelivered 30007"}}})
	s := newSite(f.config())
	s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "A spam filter", "Send deadline")
	for _, query := range []string{"q=15555550100", "address=(555)+555-0100"} {
		newSite(newFake(t).config()).get(t, "/notifications?"+query).wantText(t, http.StatusOK, "with + and its country code")
	}
}
