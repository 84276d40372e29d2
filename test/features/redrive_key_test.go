package features

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// startStoringReceiver starts a receiver that replays the first response to each idempotency key. It handles new keys
// with the given statuses in turn. A 504 stands for a processed request whose response, a 200, is lost.
// The log numbers the webhook IDs and keys by first appearance.
func startStoringReceiver(t *testing.T, statuses ...int) *e2e.LoggingReceiver {
	var ids, keys []string
	number := func(seen *[]string, value string) int {
		if !slices.Contains(*seen, value) {
			*seen = append(*seen, value)
		}
		return slices.Index(*seen, value)
	}
	return e2e.StartLoggingReceiver(t, func(w http.ResponseWriter, h http.Header, _ string) string {
		known := len(keys)
		key, action := number(&keys, h.Get("Idempotency-Key")), "handled"
		status := statuses[min(key, len(statuses)-1)]
		if key < known {
			action = "replayed"
			if status == http.StatusGatewayTimeout {
				status = http.StatusOK
			}
		}
		w.WriteHeader(status)
		return fmt.Sprintf("id %d key %d %s %d", number(&ids, h.Get("Webhook-Id")), key, action, status)
	})
}

func TestRedrive_ReceiverThatStoresResponses(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			// Two attempts are enough to replay a stored response.
			const policy = "order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook, template: note}]\n" +
				"retry: {initial: 10ms, max_attempts: 2}\n"
			settings := "channels: {webhook: {out: {allow_private: true, key_window: 24h, " +
				"secrets: {default: [" + e2e.OwnReceiverSecret + "]}}}}\n"
			if ledger == "postgres" {
				url := e2e.LedgerDatabase(t)
				settings += fmt.Sprintf("ledger: %q\nclaims: %q\n", url, servertest.NewRedis(t).URL())
			}
			s := e2e.NewServerWithFiles(t, map[string]string{e2e.ConfigName: settings, "templates/note/webhook.yaml": "body: Hi",
				"policies/stop.yaml": policy + "unknown: stop", "policies/keyed.yaml": policy + "unknown: resend_keyed"})
			s.Start()
			send := func(typ string, to *e2e.LoggingReceiver) []string {
				return []string{s.MustSend(e2e.Message{Key: typ, Type: typ, Recipient: "u_1", To: map[string][]map[string]string{"webhook": {{"url": to.URL}}}}, false)}
			}
			lastDelivery := func(id []string) notifier.DeliveryState {
				all := s.AwaitFinished(id)[0].Deliveries
				return all[len(all)-1]
			}

			// The third delivery has an unknown outcome and passes its own key on. Retrying a redrive changes nothing.
			receiver := startStoringReceiver(t, 422, 413, 504, 200)
			id := send("stop", receiver)
			for range 3 {
				url := s.URL() + "/v1/deliveries/" + lastDelivery(id).ID.String() + "/redrive"
				e2e.MustPostJSON[struct{}](t, url, "{}")
				e2e.MustPostJSON[struct{}](t, url, "{}")
			}
			if got := lastDelivery(id).State; got != notifier.StateSent {
				t.Errorf("got %s, want sent", got)
			}
			receiver.WantLog(t, "id 0 key 0 handled 422", "id 0 key 0 replayed 422", "id 0 key 1 handled 413",
				"id 0 key 2 handled 504", "id 0 key 2 replayed 200")

			// After a restart, a bulk redrive renews the key, and its keyed resend uses the new one.
			receiver = startStoringReceiver(t, 413, 504, 200)
			id = send("keyed", receiver)
			lastDelivery(id)
			s.Stop()
			s.Start()
			e2e.MustPostJSON[struct{}](t, s.URL()+"/v1/redrives", `{"filter": {"type": "keyed", "state": "rejected"}, "everyone": true}`)
			if got := lastDelivery(id).State; got != notifier.StateSent {
				t.Errorf("got %s, want sent", got)
			}
			receiver.WantLog(t, "id 0 key 0 handled 413", "id 0 key 1 handled 504", "id 0 key 1 replayed 200")
		})
	}
}
