package delivery_test

import (
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// withEmailNudges sends the type nudge through email.shop, which accepts receipts.
func withEmailNudges(c *delivery.Config, policies map[string]string) {
	policies["nudge"] = "order: claim_first\nchannels: [{channel: email}]\ndata: {n: {}}\n"
	p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*provider)
	c.Kinds[notifier.ChannelEmail] = fakeKind{notifier.ChannelEmail}
	c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"shop": {Channel: receiptProvider{p}}}
}

func newEmailNudge(key string) notifier.Request {
	req := newRequest("nudge", key)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: key + "@example.com"}}}
	return req
}

// An email counts once as a hard bounce or a complaint, however often and under whichever IDs it is reported.
func TestReceive_CountsEmailFeedback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := newWorld(t, withEmailNudges, withRegistry(reg))
		delivered := notifier.Receipt{State: notifier.StateDelivered}
		complaint := notifier.Receipt{State: notifier.StateDelivered, Complaint: true}
		soft := notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonRefused}
		hard := notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress}
		emails := [][]notifier.Receipt{{delivered}, {soft}, {soft, hard}, {hard, hard}, {delivered, complaint, complaint}}
		for i, receipts := range emails {
			d := w.waitEnded(w.accept(newEmailNudge(numberedKey(i))).ID)
			for j, r := range receipts {
				r.Delivery, r.ProviderID = d.ID, numberedKey(j)
				w.postReceipt("email.shop", r)
				w.postReceipt("email.shop", r)
			}
		}
		for kind, want := range map[string]float64{"hard_bounce": 2, "complaint": 1} {
			if got := sumCounterByLabel(t, reg, "notifier_email_feedback_total", kind); got != want {
				t.Errorf("%s: got %v, want %v", kind, got, want)
			}
		}
		if got := sumCounterByLabel(t, reg, "notifier_finished_total", "nudge") - sumCounterByLabel(t, reg, "notifier_recounted_total", "nudge"); got != float64(len(emails)) {
			t.Errorf("got %v finished deliveries without the recounted ones, want %d", got, len(emails))
		}
	})
}
