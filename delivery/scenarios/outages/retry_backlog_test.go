package outages

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// Each denial stores an attempt, so the retries that wait for one counter must not all compete for each opening.
func TestRetryCounter_BacklogIsStaggered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 30
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg),
			deliverytest.WithPolicy("healthy", deliverytest.UnlimitedAlert), deliverytest.WithPolicy("alert",
				"order: send_first\nchannels: [apns]\nexpires_after: 1h\ndata: {n: {required: true}}\n"+
					"retry: {initial: 100ms, max: 100ms}\ncaps: [{name: pace, limit: 1, window: 2s, then: defer}]\n"))
		retriesDue := time.Now().Add(2 * time.Minute)
		w.Provider.Answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
			if n > 1 || c.Delivery.Type == "healthy" {
				return deliverytest.NewResult(notifier.OutcomeSent, notifier.ReasonNone)
			}
			res := deliverytest.Result500
			res.RetryAfter = time.Until(retriesDue)
			return res
		}
		var ids []notifier.ID
		for i := range messages {
			ids = append(ids, w.Accept(deliverytest.NewRequest("alert", fmt.Sprint(i))).ID)
			w.WantSent("healthy", fmt.Sprint("healthy-", i)) // keeps the circuit breaker closed
			time.Sleep(3 * time.Second)
		}
		time.Sleep(3 * time.Minute)
		for _, id := range ids {
			if d := w.ReadStored(id); d.State != notifier.StateSent {
				t.Errorf("got %s (%s), want sent", d.State, d.Reason)
			}
		}
		if got, _ := deliverytest.ReadMetric(t, reg, "notifier_caps_denied_total", "pace/retries"); got == 0 || got > 4*messages {
			t.Errorf("got %v denials, want between 1 and %d", got, 4*messages)
		}
	})
}
