package dashboard_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestNotification_LeadsWithResponse(t *testing.T) {
	t.Parallel()
	now := time.Now()
	attempt := func(outcome string, r notifier.Reason, status string) notifier.AttemptView {
		return notifier.AttemptView{StartedAt: &now, FinishedAt: &now, Outcome: outcome, Reason: r, ProviderStatus: status}
	}
	delivery := func(c notifier.Channel, s notifier.State, r notifier.Reason, attempts ...notifier.AttemptView) notifier.DeliveryState {
		return notifier.DeliveryState{Channel: c, State: s, Reason: r, Attempts: attempts}
	}
	waiting := func(attempts ...notifier.AttemptView) notifier.DeliveryState {
		return delivery("webhook", "pending", "backoff", attempts...)
	}
	rejected := func(c notifier.Channel, status string) notifier.DeliveryState {
		return delivery(c, "rejected", "refused", attempt("rejected", "refused", status))
	}
	serverError := attempt("unknown", "provider_error", "500 <b>no database</b>")
	exhausted := delivery("webhook", "unknown", "unknowns_used", serverError)
	resolved := exhausted
	resolved.Acts = []notifier.ActView{{At: now, Act: notifier.ActNotSent, By: "ann"}}
	bounced := delivery("sms", "rejected", "refused", attempt("sent", "", "201 queued"))
	bounced.Receipts = []notifier.ReceiptView{{At: now, State: notifier.StateRejected, ProviderStatus: "undelivered 30007"}}

	const plainWords = "Not sent: the provider rejected the message" // only a webhook's headline is its response
	for name, tc := range map[string]struct {
		delivery           notifier.DeliveryState
		headline, response string
	}{
		"webhook":        {exhausted, "The receiver returned 500", "500 <b>no database</b>"},
		"email":          {rejected("email", "550 5.7.1 <ann@example.com> blocked"), plainWords, "<a***@example.com> blocked"},
		"SMS":            {rejected("sms", "400 +15555550100 is blocked"), plainWords, "***0100 is blocked"},
		"APNs":           {rejected("apns", "400 BadTopic"), plainWords, "BadTopic"},
		"FCM":            {rejected("fcm", "400 INVALID_ARGUMENT"), plainWords, "INVALID_ARGUMENT"},
		"Web Push":       {rejected("webpush", "403"), plainWords, "403"},
		"error in a 200": {rejected("webhook", `200 {"ok":false}`), "The receiver returned 200, but did not report success", `"ok"`},
		"receipt":        {bounced, plainWords, "undelivered 30007 A spam filter"},
		"timeout":        {waiting(serverError, attempt("unknown", "time_out", "deadline")), "The receiver did not respond in time", "deadline"},
		"no connection":  {waiting(attempt("not_sent", "unreachable", "no such host")), "The receiver could not be reached", "no such host"},
		"shutdown":       {waiting(serverError, attempt("not_sent", "drain", "")), "The receiver returned 500", "no database"},
		"paused":         {delivery("webhook", "pending", "paused", serverError), "Pending: sending is paused", "no database"},
		"private address": {delivery("webhook", "rejected", "forbidden_address", serverError, attempt("rejected", "forbidden_address", "forbidden")),
			"Not sent: the address is private", "forbidden"},
		"resolved":        {resolved, "Resolved as not sent by ann", "no database"},
		"sent by a retry": {delivery("webhook", "sent", "", serverError, attempt("sent", "", "204")), "Sent once", "204"},
		"no attempt":      {delivery("webhook", "pending", "breaker"), "Pending: recent requests to this URL or its host failed", ""},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now}, tc.delivery)
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
		if got := page.text("h1"); !strings.HasPrefix(got, tc.headline) {
			t.Errorf("%s: got headline %q, want %q", name, got, tc.headline)
		}
		if got := page.text("figure"); !strings.Contains(got, tc.response) || tc.response == "" && got != "" {
			t.Errorf("%s: got response %q, want %q", name, got, tc.response)
		}
		if body := page.Body.String(); strings.Contains(body, "ann@example.com") || strings.Contains(body, "5555550100") {
			t.Errorf("%s: the page shows a complete address", name)
		}
	}

	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now},
		exhausted, delivery("email", "sent", "", attempt("sent", "", "250 Ok")))
	page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
	if !strings.HasPrefix(page.text("h1"), "Sent to 1 of 2") || len(page.findElements("figure")) != 2 {
		t.Errorf("want a count as the headline, and each delivery's response: %s", page.text("main"))
	}
}

func TestWebhookAdvice_NamesNoProvider(t *testing.T) {
	t.Parallel()
	blame := regexp.MustCompile(`(?i).{0,40}(the provider|your network).{0,40}`)
	now := time.Now()
	for _, r := range slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons(), notifier.AllAttemptReasons()) {
		if r == notifier.ReasonLiveCheck || r == notifier.ReasonRetryHeld {
			continue // a webhook account has no live check, and holds no retries
		}
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now},
			notifier.DeliveryState{Channel: notifier.ChannelWebhook, State: notifier.StateUnknown, Reason: r, EndedAt: now,
				Attempts: []notifier.AttemptView{{FinishedAt: &now, Outcome: "unknown", Reason: r}}})
		f.unresolved = []ledger.UnresolvedGroup{{Type: n.Type, Channel: notifier.ChannelWebhook, State: notifier.StateUnknown, Reason: r, Hour: now.Truncate(time.Hour), Count: 1}}
		f.accounts = []alarm.AccountView{
			{Channel: notifier.ChannelWebhook, Name: "a", State: alarm.AccountStopped, Why: r},
			{Channel: notifier.ChannelWebhook, Name: "b", State: alarm.AccountStopped},
		}
		s := newSite(f.config())
		paths := []string{"/notifications/" + n.ID.String(), "/attention", "/pauses"}
		if slices.Contains(notifier.AllEndReasons(), r) {
			paths = append(paths, s.get(t, "/attention").link("Review"))
		}
		for _, path := range paths {
			page := s.get(t, path)
			page.wantText(t, http.StatusOK)
			if found := blame.FindString(page.text("main")); found != "" {
				t.Errorf("%s, %s: got %q", r, path, found)
			}
		}
	}
}
