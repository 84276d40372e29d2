package crash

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
	"github.com/notifier/notifier/internal/testkit/e2e"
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
			w.Bin = testkit.Binary(t, "faultpoint")
			testkit.WriteFiles(t, w.dir, map[string]string{"policies/routed.yaml": policy, "templates/note/email.yaml": "subject: Hi\ntext: \"{{.text}}\"\n"})
			restart := func(env ...string) {
				w.Kill()
				w.Env = env
				w.Start()
			}
			restart()
			id := w.MustSend(e2e.Message{Key: "k", Type: "routed", Recipient: "u", Data: map[string]string{"text": "hello"},
				To: map[string][]map[string]string{"email": {{"address": "ann@example.com"}}, "sms": {{"number": plainNumber}}}}, false)
			email := w.awaitState(id, notifier.StateSent).ID
			wantSMS := func(step string, want int) {
				t.Helper()
				if w.AwaitFinished([]string{id}); w.countSMS(plainNumber) != want {
					t.Fatalf("%s: the provider got %d SMS, want %d", step, w.countSMS(plainNumber), want)
				}
			}

			// The SMS is paused, so that the kill cannot interrupt it and cause a retry.
			bounce := `{"delivery":"` + email.String() + `","event":"bounced","status":"5.1.1"}`
			e2e.NewCLI(t, nil).MustRun("pause", "-server", w.URL(), "-channel", "sms", "-why", "test")
			restart("NOTIFIER_FAULT="+point, "NOTIFIER_FAULT_ONCE="+filepath.Join(w.dir, "struck"))
			if res, err := testkit.Client.Do(w.newEmailReceipt(bounce)); err == nil {
				res.Body.Close()
			}
			w.AwaitDeath()
			restart()
			for range 2 {
				testkit.Eventually(t, "the receipt is accepted", func() bool { return w.postEmailReceipt(bounce) == http.StatusOK })
			}
			pause, _, _ := strings.Cut(e2e.NewCLI(t, nil).MustRun("pauses", "-server", w.URL()), " ")
			e2e.NewCLI(t, nil).MustRun("resume", pause, "-server", w.URL(), "-why", "test")
			wantSMS("after the bounce", 1)

			var acted struct{ Refused int }
			if _, err := w.RequestJSON(http.MethodPost, "/v1/redrives", `{"filter": {"state": "rejected"}, "everyone": true}`, &acted); err != nil || acted.Refused != 1 {
				t.Errorf("bulk redrive: got %+v, %v; want the bounced email refused", acted, err)
			}
			wantSMS("after a bulk redrive", 1)
		})
	}
}

// A bulk redrive restarts a suppressed route, whose first hop then fails. The server is killed just
// before or after the route advances, and the redrive is retried. The provider's log has one SMS.
func TestCrash_RouteRestarts(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for _, order := range e2e.BothOrders {
		for _, point := range []string{"advance.before", "advance.after"} {
			t.Run(string(order)+"/"+point, func(t *testing.T) {
				t.Parallel()
				sim := e2e.StartProviders(t)
				sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultStatus, Status: 413, Reason: "PayloadTooLarge"}})
				dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
					"code": e2e.RoutePolicy(order, "sms", 2*time.Second, time.Minute), "note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
				e2e.AddSMS(t, dir, sim)
				s := e2e.NewServer(t, testkit.Binary(t, "faultpoint"), dir)
				s.Start()
				post := func(path, body string) (created struct{ ID string }) {
					_, _ = s.RequestJSON(http.MethodPost, path, body, &created) // the provider's log shows the result
					return created
				}
				m := e2e.MessageTo(sim, "code", "apns", 1)
				maps.Copy(m.To, e2e.AddressesFor(sim, "sms", 1))
				blocked := post("/v1/suppressions", `{"recipient": "u_1"}`)
				id := s.MustSend(m, false)
				s.AwaitFinished([]string{id})
				if _, err := s.RequestJSON(http.MethodDelete, "/v1/suppressions/"+blocked.ID, "", &struct{}{}); err != nil {
					t.Fatal(err)
				}
				s.Kill()
				s.Env = []string{"NOTIFIER_FAULT=" + point, "NOTIFIER_FAULT_ONCE=" + filepath.Join(dir, "struck")}
				s.Start()
				const redrive = `{"filter": {"reason": "suppression"}, "everyone": true}`
				post("/v1/redrives", redrive)
				s.AwaitDeath()
				s.Start()
				post("/v1/redrives", redrive)
				s.AwaitFinished([]string{id})
				if log := e2e.EffectsOf(sim, m.Addresses()); len(log) != 2 || e2e.CountEffects(log) != 1 {
					t.Errorf("want one rejected push and one SMS, got %+v", log)
				}
			})
		}
	}
}
