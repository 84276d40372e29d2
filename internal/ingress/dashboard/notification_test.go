package dashboard_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/storage/ledger"
)

type fixedDetails struct {
	dashboard.Inspector
	details admin.Details
}

func (d fixedDetails) Inspect(context.Context, string, *notifier.DeliveryState) (admin.Details, error) {
	return d.details, nil
}

func TestNotification_ExplainsHeldRetry(t *testing.T) {
	t.Parallel()
	for reason, held := range map[notifier.Reason]bool{notifier.ReasonRetryHeld: true, notifier.ReasonBackoff: false, notifier.ReasonPaused: false} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
			notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: reason, PossibleEffects: 2,
				NextAttemptAt: new(time.Now().Add(time.Hour))})
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String()).Body.String()
		for text, want := range map[string]bool{"retry is held": held, "to release it": held, "next check at": held, "next attempt at": !held} {
			if got := strings.Contains(page, text); got != want {
				t.Errorf("%s: %q is on the page: got %t, want %t", reason, text, got, want)
			}
		}
	}
}

func TestNotification_ExplainsWaitForRetryCounter(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	stopped := notifier.AttemptView{Outcome: "not_sent", Reason: notifier.ReasonRetryCounter, ProviderStatus: "retry counter is full: hourly"}
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: notifier.ReasonRetryCounter, PossibleEffects: 3,
			NextAttemptAt: new(time.Now().Add(time.Hour)), Attempts: []notifier.AttemptView{stopped}})
	page := newSite(f.config()).get(t, "/notifications/"+n.ID.String()).Body.String()
	for text, want := range map[string]bool{"allows no more retries": true, "next attempt at": true, "Attempt postponed": true, "is held": false} {
		if got := strings.Contains(page, text); got != want {
			t.Errorf("%q is on the page: got %t, want %t", text, got, want)
		}
	}
}

func TestNotification_ExplainsLiveCheck(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	stopped := notifier.AttemptView{Outcome: "not_sent", Reason: notifier.ReasonLiveCheck, ProviderStatus: "live check: 503"}
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: notifier.ReasonLiveCheck, Attempts: []notifier.AttemptView{stopped}})
	newSite(f.config()).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "for the provider to pass a live check", "Attempt postponed", "live check: 503")
}

func TestNotification_NumbersAttemptsByPosition(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StateSending,
			Attempts: []notifier.AttemptView{{Fence: 2, Outcome: "unknown", Worker: "a"}, {Fence: 13, Worker: "b"}}})
	newSite(f.config()).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Attempt 1 Worker a", "Attempt 2 Worker b")
}

// Neither a notification nor its group offers a redrive that the ledger would reject.
func TestRedrive_OfferedOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		typ, recipient string
		nextStep       notifier.State
		removed, want  bool
	}{
		"unused fallback":             {"price_drop", "u_1", notifier.StateSuppressed, false, true},
		"fallback sent":               {"price_drop", "u_1", notifier.StateSent, false, false},
		"fallback pending":            {"price_drop", "u_1", notifier.StatePending, false, false},
		"fallback sent at least once": {"order_shipped", "u_1", notifier.StateSent, false, true},
		"content removed":             {"order_shipped", "u_1", notifier.StateSuppressed, true, false},
		"erased":                      {"order_shipped", "", notifier.StateSuppressed, false, false},
	} {
		for _, state := range []notifier.State{notifier.StateDead, notifier.StateUnknown} {
			f, now := newFake(t), time.Now()
			n := f.addNotification(notifier.Notification{Type: tc.typ, Recipient: tc.recipient, AcceptedAt: now},
				notifier.DeliveryState{Channel: notifier.ChannelAPNs, Hop: 1, State: state, EndedAt: now},
				notifier.DeliveryState{Channel: notifier.ChannelSMS, Hop: 2, State: tc.nextStep})
			if tc.nextStep == notifier.StateSuppressed {
				n.Deliveries[1].Reason = notifier.ReasonGaveUp
			}
			f.unresolved = []ledger.UnresolvedGroup{{Type: tc.typ, State: state, Hour: now.Truncate(time.Hour), Count: 1}}
			cfg := f.config()
			cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{ContentRemoved: tc.removed}}
			s := newSite(cfg)
			for _, path := range []string{"/notifications/" + n.ID.String(), s.get(t, "/attention").link("Review")} {
				page := s.get(t, path).Body.String()
				// Once a later step of the route was sent, a single redrive is allowed but a bulk redrive is not.
				want := tc.want && !(tc.nextStep == notifier.StateSent && strings.HasPrefix(path, "/attention"))
				offered := strings.Contains(page, `value="redrive`) || strings.Contains(page, `value="again"`)
				if explained := strings.Contains(page, "Redrive is unavailable"); offered != want || explained == want {
					t.Errorf("%s, %s, %s: got offered=%t, explained=%t", name, state, path, offered, explained)
				}
			}
		}
	}
}

func TestNotification_Timeline(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	n := f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: now, Attachments: []notifier.AttachmentView{{Filename: "week.pdf"}}},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StateDelivered,
			Attempts: []notifier.AttemptView{{FinishedAt: &now, Outcome: "unknown", Reason: notifier.ReasonWorkerLost}, {FinishedAt: &now, Outcome: "sent", Late: true}},
			Receipts: []notifier.ReceiptView{{At: now, State: notifier.StateDelivered}}})
	newSite(f.config()).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Attempt interrupted in notifier A notifier node crashed",
		"Lookup: found in the records of the SMS provider", "Receipt: delivered", "Attachment week.pdf", `"state": "delivered"`)
}

func TestNotification_LookupMiss(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]string{"": "Lookup: not found in the records of the SMS provider", channels.ErrNoLookup.Error(): "Lookup skipped"} {
		f, now := newFake(t), time.Now()
		n := f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: now}, notifier.DeliveryState{
			Channel: notifier.ChannelSMS, State: notifier.StateUnknown, LookupMiss: &notifier.AttemptView{FinishedAt: &now, ProviderStatus: status}})
		newSite(f.config()).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, want)
	}
}

// The page shows the webhook-id that the receiver got, and never another one.
func TestNotification_WebhookID(t *testing.T) {
	t.Parallel()
	s := startBilling(t)
	path := "/notifications/" + s.send(apiKey, "voided", s.receiver).ID.String()
	id := s.receivedIDs()[0]
	user := s.signIn(t)
	user.get(t, path).wantText(t, http.StatusOK, "webhook-id "+id, "database connection failed")

	s.callAPI(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "acme"}`, &struct{}{})
	text := strings.ReplaceAll(user.get(t, path).text("main"), id, "")
	if strings.Contains(text, "msg_") || strings.Contains(text, "database connection failed") {
		t.Errorf("after an erasure, the page shows a wrong ID or the response's body: %s", text)
	}
}

// The page shows the Message-ID that the mail server received, until the recipient is erased.
func TestNotification_MessageIDAndErasure(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, p *config.Project) {
		node := startService(t, p, service.Options{})
		var n notifier.Notification
		node.callAPI(t, apiKey, http.MethodPost, "/v1/notifications",
			`{"key": "k", "type": "login", "recipient": "u", "to": {"email": [{"address": "ann@example.com"}]}, "data": {"pin": "1"}}`, &n)
		(&tracked{by: node, id: n.ID.String()}).waitUntil(t, "it has ended", hasEnded)
		user, path := node.signIn(t), "/notifications/"+n.ID.String()
		page := user.get(t, path)
		page.wantText(t, http.StatusOK, "email.main a***@example.com", `"address": "a***@example.com"`, "Message-ID <")
		_, rest, _ := strings.Cut(page.text("main"), "Message-ID <")
		id, _, _ := strings.Cut(rest, ">")
		if log, err := os.ReadFile(filepath.Join(filepath.Dir(p.Source), simulate.LogName)); err != nil || !strings.Contains(string(log), id) {
			t.Errorf("the provider's log lacks %q: %v\n%s", id, err, log)
		}

		node.callAPI(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "u"}`, &struct{}{})
		user.get(t, path).wantText(t, http.StatusOK, "The recipient's data was erased.", "remain. email.main Unavailable actions", "The content has been removed.")
		user.get(t, "/notifications").wantText(t, http.StatusOK, "login Erased")
	})
}
