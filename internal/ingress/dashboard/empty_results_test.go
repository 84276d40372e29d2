package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestEmptyResults(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	s := newSite(f.config())
	for _, path := range []string{"/", "/notifications"} {
		if got := s.get(t, path).link("View a sample request"); got != "/policies?type=appointment#request" {
			t.Errorf("%s: got the sample request %q", path, got)
		}
	}
	f.addNotification(notifier.Notification{Type: "removed", Recipient: "u_1", AcceptedAt: time.Now().AddDate(0, 0, -9)},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent})
	week := s.get(t, "/notifications?q=u_1&within=7d")
	week.wantText(t, http.StatusOK, "You can search the tenant default by email address")
	for _, path := range []string{
		week.link("Search all retained notifications"),
		searchURL(t, s.get(t, "/policies"), map[string]string{"q": "u_1"}),
		"/notifications?q=u_1&type=removed",
	} {
		if got := s.get(t, path).countRows(); got != 1 {
			t.Errorf("%s: got %d rows, want 1", path, got)
		}
	}
}

func TestFilters_UnknownNames(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	s := shop.signIn(t)
	restricted := shop.signInWith(t, ordersKey)
	for _, path := range []string{"/notifications", "/attention", "/suppressions", "/pauses", "/policies"} {
		s.get(t, path+"?type=weekly-digest").wantText(t, http.StatusOK, `type "weekly-digest"; did you mean "weekly_digest"?`)
		if strings.Contains(s.get(t, path+"?type=weekly_digest").text("main"), "Unknown type") {
			t.Errorf("%s warns of a known type", path)
		}
		if strings.Contains(restricted.get(t, path+"?type=weekly-digest").text("main"), "weekly_digest") {
			t.Errorf("%s suggests a type that the API key cannot access", path)
		}
	}
	s.get(t, "/notifications?account=mainn").wantText(t, http.StatusOK, `account "mainn"; did you mean "main"?`)
}

func TestSuppressions_AddressOfBlockedRecipient(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.send("statement", "k", "u_7", emailTo("cara@example.com"))
	s.callAPI(t, apiKey, http.MethodPost, "/v1/suppressions", `{"recipient": "u_7", "evidence": "ticket 4711"}`, &struct{}{})
	const hidden = "Search for the customer's recipient ID too. No suppressions found."
	for key, want := range map[string]string{supportKey: "ticket 4711", ordersKey: hidden, bankKey: hidden} {
		s.signInWith(t, key).get(t, "/suppressions?address=cara@example.com").wantText(t, http.StatusOK, want)
	}
}
