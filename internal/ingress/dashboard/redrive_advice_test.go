package dashboard_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

func TestAdvice_ExpiredSignIn(t *testing.T) {
	t.Parallel()
	var s *shop
	var status int
	testkit.SetUpAndExpire(t, func(expiry func() time.Time) {
		s = startShop(t)
		s.providers.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultStatus, Status: http.StatusBadRequest}})
		body := `{"type": "signup_code", "key": "k", "recipient": "u_1", "to": {"sms": "+15555550100"}, "data": {"code": "481516"},
			"expires_at": "` + expiry().Format(time.RFC3339Nano) + `"}`
		status = s.callAPI(t, apiKey, http.MethodPost, "/v1/notifications", body, nil, "Prefer", "wait=30")
	})
	if status >= http.StatusMultipleChoices {
		t.Fatalf("got status %d", status)
	}
	var found struct{ Notifications []notifier.Notification }
	s.callAPI(t, apiKey, http.MethodGet, "/v1/notifications?key=k", "", &found)
	n := found.Notifications[0]
	s.providers.SetFaults(nil)

	const warning = "A redrive with a new expiry sends it anyway, unless its content has been erased."
	site := s.signInWith(t, apiKey)
	page := site.get(t, "/notifications/"+n.ID.String())
	page.wantText(t, http.StatusOK, warning)
	if got := mainActions(page); !slices.Equal(got, []string{"Resolve…"}) {
		t.Errorf("got the main actions %q, want only Resolve…", got)
	}

	path := site.get(t, "/attention").link("Review")
	group := site.get(t, path)
	group.wantText(t, http.StatusOK, warning)
	preselected := attr(findDescendants(group.findElements("main")[0], "option")[0], "value")
	link, err := url.Parse(path)
	if err != nil {
		t.Fatal(err)
	}
	form := url.Values{"act": {"redrive"}, "expires": {preselected}, "why": {"repaired"}}
	site.submitForm(t, path, link.Query().Get("group"), form).wantText(t, http.StatusConflict, "0 signup_code deliveries redriven")
}

func TestAdvice_OptOut(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.callAPI(t, apiKey, http.MethodPost, "/v1/suppressions", `{"recipient": "u_1", "cause": "unsubscribe"}`, &notifier.Suppression{})
	n := s.send("statement", "k", "u_1", emailTo("ann@example.com"))
	s.signInWith(t, supportKey).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "remove the block only at their request")
}

func TestAdvice_AfterAFallbackWasSent(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Hop: 1, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, Hop: 2, State: notifier.StateSent, PossibleEffects: 1})
	page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
	page.wantText(t, http.StatusOK, "fix the cause of the failed attempts. Another step of the route was sent")
	if text := page.text("main"); strings.Contains(text, "then redrive") {
		t.Errorf("the page advises a duplicate: %s", text)
	}
}
