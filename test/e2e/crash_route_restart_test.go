package e2e

import (
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// A bounce starts the next hop. The server is killed just before or after that step, and the
// callback is retried. The provider's log has one SMS, even after a bulk redrive of the bounce.
func TestCrash_RouteResumes(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nexpires_after: 1h\nroute: first\ndata: {text: {required: true}}\n" +
		"channels: [{channel: email, template: note, give_up_after: 30m}, {channel: sms, template: note}]\n"
	for _, point := range []string{"advance.before", "advance.after"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			w := newReceiptEnv(t)
			w.bin = testkit.Binary(t, "faultpoint")
			testkit.WriteFiles(t, w.dir, map[string]string{"policies/routed.yaml": policy, "templates/note/email.yaml": "subject: Hi\ntext: \"{{.text}}\"\n"})
			restart := func(env ...string) {
				w.kill()
				w.env = env
				w.start()
			}
			restart()
			id := w.mustSend(message{Key: "k", Type: "routed", Recipient: "u", Data: map[string]string{"text": "hello"},
				To: map[string][]map[string]string{"email": {{"address": "ann@example.com"}}, "sms": {{"number": plainNumber}}}}, false)
			email := w.awaitState(id, notifier.StateSent).ID
			wantSMS := func(step string, want int) {
				t.Helper()
				if w.awaitFinished([]string{id}); w.countSMS(plainNumber) != want {
					t.Fatalf("%s: the provider got %d SMS, want %d", step, w.countSMS(plainNumber), want)
				}
			}

			// The SMS is paused, so that the kill cannot interrupt it and cause a retry.
			bounce := `{"delivery":"` + email.String() + `","event":"bounced","status":"5.1.1"}`
			newCLI(t, nil).mustRun("pause", "-server", w.url(), "-channel", "sms", "-why", "test")
			restart("NOTIFIER_FAULT="+point, "NOTIFIER_FAULT_ONCE="+filepath.Join(w.dir, "struck"))
			if res, err := testkit.Client.Do(w.newEmailReceipt(bounce)); err == nil {
				res.Body.Close()
			}
			w.awaitDeath()
			restart()
			for range 2 {
				testkit.Eventually(t, "the receipt is accepted", func() bool { return w.postEmailReceipt(bounce) == http.StatusOK })
			}
			pause, _, _ := strings.Cut(newCLI(t, nil).mustRun("pauses", "-server", w.url()), " ")
			newCLI(t, nil).mustRun("resume", pause, "-server", w.url(), "-why", "test")
			wantSMS("after the bounce", 1)

			var acted struct{ Refused int }
			if _, err := w.requestJSON(http.MethodPost, "/v1/redrives", `{"filter": {"state": "rejected"}, "everyone": true}`, &acted); err != nil || acted.Refused != 1 {
				t.Errorf("bulk redrive: got %+v, %v; want the bounced email refused", acted, err)
			}
			wantSMS("after a bulk redrive", 1)
		})
	}
}

// A bulk redrive restarts a suppressed route, whose first hop then fails. The server is killed just
// before or after the route advances, and the redrive is retried. The provider's log has one SMS.
func TestCrash_RouteRestarts(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	for _, order := range bothOrders {
		for _, point := range []string{"advance.before", "advance.after"} {
			t.Run(string(order)+"/"+point, func(t *testing.T) {
				t.Parallel()
				sim := startProviders(t)
				sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultStatus, Status: 413, Reason: "PayloadTooLarge"}})
				dir := writeInstallation(t, sim, 0, map[string]string{
					"code": routePolicy(order, "sms", 2*time.Second, time.Minute), "note": quickPolicy(notifier.OrderSendFirst, 0)})
				addSMS(t, dir, sim)
				s := newServer(t, testkit.Binary(t, "faultpoint"), dir)
				s.start()
				post := func(path, body string) (created struct{ ID string }) {
					_, _ = s.requestJSON(http.MethodPost, path, body, &created) // the provider's log shows the result
					return created
				}
				m := messageTo(sim, "code", "apns", 1)
				maps.Copy(m.To, addressesFor(sim, "sms", 1))
				blocked := post("/v1/suppressions", `{"recipient": "u_1"}`)
				id := s.mustSend(m, false)
				s.awaitFinished([]string{id})
				if _, err := s.requestJSON(http.MethodDelete, "/v1/suppressions/"+blocked.ID, "", &struct{}{}); err != nil {
					t.Fatal(err)
				}
				s.kill()
				s.env = []string{"NOTIFIER_FAULT=" + point, "NOTIFIER_FAULT_ONCE=" + filepath.Join(dir, "struck")}
				s.start()
				const redrive = `{"filter": {"reason": "suppression"}, "everyone": true}`
				post("/v1/redrives", redrive)
				s.awaitDeath()
				s.start()
				post("/v1/redrives", redrive)
				s.awaitFinished([]string{id})
				if log := effectsOf(sim, m.addresses()); len(log) != 2 || countEffects(log) != 1 {
					t.Errorf("want one rejected push and one SMS, got %+v", log)
				}
			})
		}
	}
}
