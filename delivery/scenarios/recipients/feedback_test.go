package recipients

import (
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// An email counts once as a hard bounce or a complaint, however often and under whichever IDs it is reported.
func TestReceive_CountsEmailFeedback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithEmailNudges, deliverytest.WithRegistry(reg))
		delivered := notifier.Receipt{State: notifier.StateDelivered}
		complaint := notifier.Receipt{State: notifier.StateDelivered, Complaint: true}
		soft := notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonRefused}
		hard := notifier.Receipt{State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress}
		emails := [][]notifier.Receipt{{delivered}, {soft}, {soft, hard}, {hard, hard}, {delivered, complaint, complaint}}
		for i, receipts := range emails {
			d := w.WaitEnded(w.Accept(deliverytest.NewEmailNudge(deliverytest.NumberedKey(i))).ID)
			for j, r := range receipts {
				r.Delivery, r.ProviderID = d.ID, deliverytest.NumberedKey(j)
				w.PostReceipt("email.shop", r)
				w.PostReceipt("email.shop", r)
			}
		}
		for kind, want := range map[string]float64{"hard_bounce": 2, "complaint": 1} {
			if got := deliverytest.SumCounterByLabel(t, reg, "notifier_email_feedback_total", kind); got != want {
				t.Errorf("%s: got %v, want %v", kind, got, want)
			}
		}
		if got := deliverytest.SumCounterByLabel(t, reg, "notifier_finished_total", "nudge") - deliverytest.SumCounterByLabel(t,
			reg, "notifier_recounted_total", "nudge"); got != float64(len(emails)) {
			t.Errorf("got %v finished deliveries without the recounted ones, want %d", got, len(emails))
		}
	})
}
