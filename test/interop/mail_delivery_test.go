//go:build interop

package interop

import (
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

const emailCount = 200

// startServiceFor starts a notifier that sends through a mail server with the account's default settings.
func startServiceFor(t *testing.T, server *mailServer, order notifier.Order) *service {
	t.Helper()
	return startServiceWithOrder(t, order, "email",
		fmt.Sprintf(`{smtp: "smtp://%s", tls: none, from: no-reply@shop.test, receipt_secrets: [%q]}`, server.addr, receiptSecret),
		"subject: \"For {{.name}}\"\ntext: \"Dear {{.name}}\"\n")
}

func toInbox(user string) string { return `{"email": [{"address": "` + user + `@inbox.test"}]}` }

// submitEmail returns the ID of a new notification without waiting for its delivery.
func (s *service) submitEmail(n int) notifier.ID {
	s.t.Helper()
	user := fmt.Sprint("user", n)
	resp, err := testkit.Client.Post(s.url+"/v1/notifications", "application/json", strings.NewReader(helloRequest(user, toInbox(user))))
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	var accepted notifier.Notification
	if err := json.NewDecoder(resp.Body).Decode(&accepted); err != nil || resp.StatusCode != http.StatusAccepted {
		s.t.Fatalf("got %s, %v", resp.Status, err)
	}
	return accepted.ID
}

// awaitDelivery returns a notification's delivery once its state satisfies done.
func (s *service) awaitDelivery(id notifier.ID, done func(notifier.State) bool) notifier.DeliveryState {
	s.t.Helper()
	var n notifier.Notification
	if !testkit.Within(testkit.Timeout, func() bool {
		n = notifier.Notification{}
		return requestJSON(s.t, http.MethodGet, s.url+"/v1/notifications/"+id.String(), "", "", &n) == http.StatusOK && done(n.Deliveries[0].State)
	}) {
		s.t.Fatalf("timed out with %+v", n.Deliveries)
	}
	return n.Deliveries[0]
}

// checkDeliversAtOnce sends emails one by one, which reuses a connection, and then in a burst, which opens many.
func checkDeliversAtOnce(t *testing.T, server *mailServer, s *service) {
	t.Helper()
	var ids []notifier.ID
	for n := range emailCount {
		if ids = append(ids, s.submitEmail(n)); n < 25 {
			s.awaitDelivery(ids[n], notifier.State.Finished)
		}
	}
	for _, id := range ids {
		if d := s.awaitDelivery(id, notifier.State.Finished); d.State != notifier.StateSent || d.PossibleEffects != 1 {
			t.Fatalf("got %+v, want it sent once", d)
		}
	}
	if !testkit.Within(testkit.Timeout, func() bool { return len(server.inbox()) == emailCount }) {
		t.Fatalf("%d of %d emails arrived", len(server.inbox()), emailCount)
	}
	for id, copies := range server.inbox() {
		if subject, _ := new(mime.WordDecoder).DecodeHeader(copies[0].Get("Subject")); len(copies) != 1 || subject != "For "+name {
			t.Errorf("%s: got %v, want one email", id, copies)
		}
	}
}

// checkForwardsBounce sends an email that the server accepts and then bounces for the given reason.
func checkForwardsBounce(t *testing.T, s *service, want notifier.Reason) {
	t.Helper()
	id := s.sendHello("bounce", toInbox("gone")).ID.Notification
	d := s.awaitDelivery(id, func(state notifier.State) bool { return state != notifier.StateSent })
	if d.State != notifier.StateRejected || d.Reason != want || len(d.Receipts) != 1 {
		t.Errorf("got %+v, want it rejected as %s by a receipt", d, want)
	}
}

func TestMailServer_Exim(t *testing.T) {
	t.Parallel()
	server := newMailServer(t)
	s := startServiceFor(t, server, notifier.OrderClaimFirst)
	server.startExim(s)
	checkDeliversAtOnce(t, server, s)
	checkForwardsBounce(t, s, notifier.ReasonRefused) // Exim gives no precise status code
}

func TestMailServer_Postfix(t *testing.T) {
	t.Parallel()
	server := newMailServer(t)
	s := startServiceFor(t, server, notifier.OrderClaimFirst)
	server.startPostfix(s)
	checkDeliversAtOnce(t, server, s)
	checkForwardsBounce(t, s, notifier.ReasonInvalidAddress)
	if d := s.sendHello("after the bounce", toInbox("gone")); d.State != notifier.StateSuppressed {
		t.Errorf("got %+v, want the address suppressed", d)
	}

	out, err := exec.CommandContext(t.Context(), testkit.Binary(t), "reconcile", "-server", s.url, "-json", "-slack", "0s", "-time-zone", "UTC",
		"-provider-log", server.dir+"/data/mainlog").Output()
	var report struct {
		Types []struct {
			Provider struct{ Messages, Failed int }
		}
	}
	if err != nil || json.Unmarshal(out, &report) != nil || len(report.Types) != 1 || report.Types[0].Provider.Messages != emailCount+1 || report.Types[0].Provider.Failed != 1 {
		t.Errorf("reconcile returned %v and %s; want %d messages, of which one failed", err, out, emailCount+1)
	}
}

// Postfix stops with emails in flight, and starts again while more are waiting.
func TestMailServer_PostfixRestart(t *testing.T) {
	t.Parallel()
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			server := newMailServer(t)
			s := startServiceFor(t, server, order)
			// Postfix may defer a local delivery that the restart interrupts.
			server.startPostfix(s, "queue_run_delay = 1s", "minimal_backoff_time = 1s")
			var ids []notifier.ID
			for n := range emailCount {
				switch ids = append(ids, s.submitEmail(n)); n {
				case 20:
					s.awaitDelivery(ids[n], notifier.State.Finished)
				case emailCount / 2:
					server.stopPostfix()
				case emailCount * 3 / 4:
					server.start()
				}
			}
			var deliveries []notifier.DeliveryState
			for _, id := range ids {
				deliveries = append(deliveries, s.awaitDelivery(id, notifier.State.Finished))
			}
			inbox, interrupted := server.inbox(), 0
			for _, d := range deliveries {
				id, atMostOnce := d.ID.String(), order == notifier.OrderClaimFirst
				if d.State == notifier.StateSent && inbox[id] == nil {
					testkit.Eventually(t, id+" arrives", func() bool { inbox = server.inbox(); return inbox[id] != nil })
				}
				if d.State != notifier.StateSent && (!atMostOnce || d.State != notifier.StateUnknown) || atMostOnce && d.PossibleEffects > 1 {
					t.Errorf("got %+v", d)
				}
				if len(d.Attempts) > 1 || d.State == notifier.StateUnknown {
					interrupted++
				}
			}
			inbox = server.inbox()
			for _, d := range deliveries {
				submissions := map[string]bool{} // Postfix itself can repeat an interrupted delivery
				for _, header := range inbox[d.ID.String()] {
					submissions[header.Get("Received")] = true
				}
				if len(submissions) > d.PossibleEffects {
					t.Errorf("Postfix accepted %d copies of %+v", len(submissions), d)
				}
			}
			if interrupted == 0 {
				t.Error("the restart interrupted no delivery")
			}
		})
	}
}
