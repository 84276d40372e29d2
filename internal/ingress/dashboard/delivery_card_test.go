package dashboard_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// mainActions returns the labels of a page's highlighted buttons.
func mainActions(page response) (labels []string) {
	for n := range page.findElements("main")[0].Descendants() {
		if attr(n, "class") == "button" {
			labels = append(labels, textOf(n))
		}
	}
	return labels
}

func TestNotification_BlockedMessage(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site := s.signInWith(t, supportKey)
	wantMainAction := func(n notifier.Notification, want string) response {
		t.Helper()
		page := site.get(t, "/notifications/"+n.ID.String())
		if got := mainActions(page); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got the main actions %q, want %q", n.Key, got, want)
		}
		return page
	}
	wantMainAction(s.bounce("statement", "mistyped", "u_1", emailTo("ann@example.com")), "Resend…")
	blocked := s.send("receipt", "blocked", "u_1", emailTo("ann@example.com"))
	page := wantMainAction(blocked, "View the suppression")
	visible := page.visibleText("main")
	if strings.Count(visible, "bounced") != 1 || strings.Count(visible, "suppress") > 3 || strings.Contains(visible, "is unavailable") {
		t.Errorf("the page repeats itself: %s", visible)
	}
	page.wantText(t, http.StatusOK, "Redrive is unavailable")

	path := page.link("View the suppression")
	site.submitForm(t, path, findFormName(t, site.get(t, path), "remove"), nil)
	if visible := wantMainAction(blocked, "Redrive…").visibleText("main"); strings.Contains(visible, "remove the block") {
		t.Errorf("the advice is out of date: %s", visible)
	}
}

func TestNotification_MainAction(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		state  notifier.State
		reason notifier.Reason
		want   []string
	}{
		{notifier.StateDead, notifier.ReasonAttemptsUsed, []string{"Redrive…"}},
		{notifier.StateUnknown, notifier.ReasonUnknownsUsed, []string{"Resolve…"}},
		{notifier.StateRejected, notifier.ReasonBadContent, []string{"Resolve…"}},
		{notifier.StateSuppressed, notifier.ReasonNotAllowed, nil},
		{notifier.StateCancelled, notifier.ReasonOperator, nil},
		{notifier.StateSent, notifier.ReasonNone, nil},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
			notifier.DeliveryState{Channel: notifier.ChannelSMS, State: tc.state, Reason: tc.reason})
		if got := mainActions(newSite(f.config()).get(t, "/notifications/"+n.ID.String())); !slices.Equal(got, tc.want) {
			t.Errorf("%s, %s: got %q, want %q", tc.state, tc.reason, got, tc.want)
		}
	}
}

func TestNotification_FailedDeliveriesComeFirst(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	attempt := func(status string) notifier.AttemptView {
		return notifier.AttemptView{FinishedAt: &now, Outcome: notifier.OutcomeNotSent.String(), Reason: notifier.ReasonThrottled, ProviderStatus: status, Worker: "node-1"}
	}
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Address: "stale", State: notifier.StateSuppressed, Reason: notifier.ReasonStale},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Address: "arrived", State: notifier.StateSent, PossibleEffects: 1},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Address: "waiting", State: notifier.StatePending, Reason: notifier.ReasonDue},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, Address: "failed", State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed,
			Attempts: []notifier.AttemptView{attempt("429 first"), attempt("429 later"), attempt("429 later")}})
	page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
	var order []string
	for _, heading := range page.findElements("h2")[:4] {
		order = append(order, textOf(findDescendants(heading, "small")[0]))
	}
	if want := []string{"failed", "waiting", "arrived", "stale"}; !slices.Equal(order, want) {
		t.Errorf("got the order %q, want %q", order, want)
	}
	visible := page.visibleText("main")
	for text, want := range map[string]int{"429 first": 1, "429 later": 1, "is rate limiting": 1, "node-1": 0} {
		if got := strings.Count(visible, text); got != want {
			t.Errorf("%q is visible %d times, want %d: %s", text, got, want, visible)
		}
	}
	// The JSON keeps the API's order, and each delivery's own address.
	if json := page.text("pre"); strings.Index(json, `"address": "stale"`) > strings.Index(json, `"address": "failed"`) {
		t.Errorf("the JSON has changed: %s", json)
	}
}

// No highlighted button invites a duplicate.
func TestNotification_RedriveIsNotHighlightedIfMessageMayHaveArrived(t *testing.T) {
	t.Parallel()
	push := func(state notifier.State, reason notifier.Reason) notifier.DeliveryState {
		return notifier.DeliveryState{Channel: notifier.ChannelAPNs, Hop: 1, State: state, Reason: reason}
	}
	sms := notifier.DeliveryState{Channel: notifier.ChannelSMS, Hop: 2, State: notifier.StateSent, PossibleEffects: 1}
	unknown := push(notifier.StateUnknown, notifier.ReasonUnknownsUsed)
	unknown.PossibleEffects = 1
	for name, deliveries := range map[string][]notifier.DeliveryState{
		"the fallback arrived": {push(notifier.StateDead, notifier.ReasonAttemptsUsed), sms},
		"unknown outcome":      {unknown},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: time.Now()}, deliveries...)
		page := signInToFake(t, f, calls.Key{Scopes: []calls.Scope{calls.ScopeSupport}}).get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, "Redrive…", "The recipient may get a duplicate.")
		if got := mainActions(page); got != nil {
			t.Errorf("%s: got the main actions %q, want none", name, got)
		}
	}
}

// A push that reached another device is not an arrived fallback, so a redrive to this device duplicates nothing.
func TestNotification_RedriveIsHighlightedIfOnlyAnotherDeviceGotIt(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Hop: 1, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Hop: 1, State: notifier.StateSent, PossibleEffects: 1})
	page := signInToFake(t, f, calls.Key{Scopes: []calls.Scope{calls.ScopeSupport}}).get(t, "/notifications/"+n.ID.String())
	if got := mainActions(page); !slices.Equal(got, []string{"Redrive…"}) {
		t.Errorf("got the main actions %q, want a redrive", got)
	}
}
