package operators

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// The notification's first delivery was sent, and only its second one waits.
func TestRetryNow_SecondDelivery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newRepairWorld(t, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), "")
		req := w.newWebhook()
		req.To[notifier.ChannelWebhook] = []notifier.Address{{Value: "https://able/hook"}, {Value: "https://acme/hook"}}
		id := w.Accept(req).ID
		w.wantCallsAfter(time.Minute, 1)
		n, err := w.Engine.Notification(t.Context(), "default", id)
		if err != nil {
			t.Fatal(err)
		}
		if first := n.Deliveries[0]; first.State != notifier.StateSent {
			t.Fatalf("the first delivery is %s, want sent", first.State)
		}
		if got := w.retryNow(notifier.Filter{Address: "https://acme/hook"}); got.Done != 1 || got.Skipped != 0 {
			t.Errorf("got %+v, want one retried and none skipped", got)
		}
		w.wantCallsAfter(time.Minute, 2)
	})
}

func TestRetryNow_DryRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newRepairWorld(t, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), "")
		w.Accept(w.newWebhook())
		w.wantCallsAfter(time.Minute, 1)
		selection := deliverytest.NewSelection(notifier.Filter{State: notifier.StatePending})
		selection.DryRun = true
		if got, err := w.Engine.RedriveAll(t.Context(), selection, notifier.Redrive{}); err != nil || got.Done != 1 {
			t.Errorf("got %+v, %v; want one counted", got, err)
		}
		w.wantCallsAfter(time.Minute, 1)
	})
}
