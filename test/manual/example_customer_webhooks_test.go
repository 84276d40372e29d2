package manual

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The example's cap delays a burst and its retries. It drops no event, and waiting for it uses no attempt.
func TestCustomerWebhooksExample_Burst(t *testing.T) {
	t.Parallel()
	const events, failing = 45, 4
	s := newExampleServer(t, "customer-webhooks")
	testkit.WriteFiles(t, s.Dir, map[string]string{"webhook.secret": e2e.OwnReceiverSecret, "root.secret": "whsec_" + strings.Repeat("B", 32)})
	s.ReplaceInFile(t, "policies/customer_event.yaml", "max_attempts: 160", "max_attempts: 2, initial: 10ms")
	s.Start()

	requests := map[string]int{}
	receiver := e2e.StartLoggingReceiver(t, func(w http.ResponseWriter, _ http.Header, body string) string {
		requests[body]++
		if requests[body] == 1 && len(requests) <= failing {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return body
	})
	began := time.Now()
	var ids []string
	for i := range events {
		key := fmt.Sprint("evt_", i)
		ids = append(ids, s.MustSend(e2e.Message{
			Key:       key,
			Type:      "customer_event",
			Recipient: "endpoint-42",
			To:        map[string][]map[string]string{"webhook": {{"url": receiver.URL, "secret": "endpoints/42.1"}}},
			Data:      map[string]string{"payload": key},
		}, false))
	}
	for _, n := range s.AwaitFinished(ids) {
		if n.State != notifier.StateSent {
			t.Errorf("%s is %s, want sent", n.Key, n.State)
		}
	}
	// The events need three of the cap's windows. A slow machine cannot fail this check.
	if took := time.Since(began); took < 2*time.Second {
		t.Errorf("%d events were sent in %s, want at most 20 a second", events, took)
	}
	log := receiver.TakeLog()
	if len(requests) != events || len(log) != events+failing {
		t.Errorf("got %d events in %d requests, want %d in %d", len(requests), len(log), events, events+failing)
	}
}
