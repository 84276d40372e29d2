package delivery_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Each denial stores an attempt, so the retries that wait for one counter must not all compete for each opening.
func TestRetryCounter_BacklogIsStaggered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 30
		reg := prometheus.NewRegistry()
		w := newWorld(t, withRegistry(reg), withPolicy("healthy", unlimitedAlert), withPolicy("alert",
			"order: send_first\nchannels: [apns]\nexpires_after: 1h\ndata: {n: {required: true}}\n"+
				"retry: {initial: 100ms, max: 100ms}\ncaps: [{name: pace, limit: 1, window: 2s, then: defer}]\n"))
		retriesDue := time.Now().Add(2 * time.Minute)
		w.provider.answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
			if n > 1 || c.Delivery.Type == "healthy" {
				return newResult(notifier.OutcomeSent, notifier.ReasonNone)
			}
			res := result500
			res.RetryAfter = time.Until(retriesDue)
			return res
		}
		var ids []notifier.ID
		for i := range messages {
			ids = append(ids, w.accept(newRequest("alert", fmt.Sprint(i))).ID)
			w.wantSent("healthy", fmt.Sprint("healthy-", i)) // keeps the circuit breaker closed
			time.Sleep(3 * time.Second)
		}
		time.Sleep(3 * time.Minute)
		for _, id := range ids {
			if d := w.readStored(id); d.State != notifier.StateSent {
				t.Errorf("got %s (%s), want sent", d.State, d.Reason)
			}
		}
		if got, _ := readMetric(t, reg, "notifier_caps_denied_total", "pace/retries"); got == 0 || got > 4*messages {
			t.Errorf("got %v denials, want between 1 and %d", got, 4*messages)
		}
	})
}
