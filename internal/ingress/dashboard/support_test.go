package dashboard_test

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// wantSuppressions checks the cause and recipients of the suppressions that a key finds, newest first. It reads them
// one per page.
func (s *shop) wantSuppressions(key, query string, want ...string) {
	s.t.Helper()
	var got []string
	for cursor, more := "", true; more; more = cursor != "" {
		var page struct {
			Suppressions []notifier.Suppression
			NextCursor   string `json:"next_cursor"`
		}
		s.callAPI(s.t, key, http.MethodGet, "/v1/suppressions?limit=1&cursor="+cursor+"&"+query, "", &page)
		for _, one := range page.Suppressions {
			got = append(got, string(one.Cause)+":"+one.Recipient+":"+one.DeliveryRecipient)
		}
		cursor = page.NextCursor
	}
	if d := cmp.Diff(want, got); d != "" {
		s.t.Errorf("%s, %s (-want +got):\n%s", key, query, d)
	}
}

func TestSuppressions_ByRecipient(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.bounce("receipt", "bounce", "u_1", `{"email": [{"address": "Ann@example.com"}, {"address": "accounts@example.com", "role": "cc"}]}`)
	s.providers.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultDeadToken, Reason: "21610", Times: 1}})
	s.send("order_shipped", "stop", "u_1", `{"sms": [{"number": "+15555550100"}]}`)

	// The suppressions of addresses block neither the recipient's other addresses nor only that recipient.
	digest := s.send("news", "digest", "u_1", emailTo("ann@example.org"))
	shared := s.send("receipt", "shared", "u_2", emailTo("ann@example.com"))
	if digest.State != notifier.StateSent || shared.Deliveries[0].Cause != notifier.CauseInvalidAddress {
		t.Fatalf("got %s and %+v, want the first sent and the second suppressed", digest.State, shared.Deliveries)
	}
	log := s.providers.Effects()
	_, token, _ := strings.Cut(log[len(log)-1].Unsubscribe, notifier.UnsubscribePath)
	for range 2 {
		s.callAPI(t, "", http.MethodPost, notifier.UnsubscribePath+token, "", nil)
	}
	s.callAPI(t, supportKey, http.MethodPost, "/v1/suppressions", `{"recipient": "u_1", "type": "price_drop"}`, nil)

	s.wantSuppressions(supportKey, "recipient=u_1", "operator:u_1:", "unsubscribe::u_1", "stop::u_1", "invalid_address::u_1")
	s.wantSuppressions(supportKey, "recipient=u_1&cause=stop", "stop::u_1")
	s.wantSuppressions(supportKey, "recipient=u_2", "invalid_address::u_1")
	s.wantSuppressions(supportKey, "recipient=u_3")
	s.wantSuppressions(supportKey, "address=accounts@example.com", "invalid_address::")
	s.wantSuppressions(bankKey, "recipient=u_1")
	s.wantSuppressions(ordersKey, "recipient=u_1", "stop::u_1")
	s.wantSuppressions(ordersKey, "address=ann@example.com", "invalid_address::")

	var feed notifier.EventPage
	eventually(t, func() bool {
		s.callAPI(t, apiKey, http.MethodGet, "/v1/events", "", &feed)
		feed.Events = slices.DeleteFunc(feed.Events, func(e notifier.Event) bool { return !e.Unsubscribed })
		return len(feed.Events) > 0
	}, func() string { return "the unsubscribe is in the feed" })
	if e := feed.Events[0]; len(feed.Events) != 1 || e.Notification != digest.ID || e.Recipient != "u_1" || e.Address != "ann@example.org" {
		t.Errorf("got %+v, want one event for the digest", feed.Events)
	}

	// Erasure keeps the suppressions, but not their connection to the recipient.
	s.callAPI(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "u_1"}`, nil)
	s.wantSuppressions(supportKey, "", "operator:u_1:", "unsubscribe::", "stop::", "invalid_address::", "invalid_address::")
	s.wantSuppressions(supportKey, "recipient=u_1", "operator:u_1:")
}

// Links lead from a bounce to its recipient and suppression and back, without revealing a recipient ID that is an address.
func TestLinks_MaskRecipient(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.send("receipt", "other", "u_7", emailTo("bob@example.com"))
	n := s.bounce("receipt", "bounce", "annabel@example.com", emailTo("annabel@example.com"))
	site := s.signIn(t)
	open := func(path string, status, rows int) response {
		t.Helper()
		page := site.get(t, path)
		if page.wantText(t, status); page.countRows() != rows || strings.Contains(page.Body.String(), "annabel") {
			t.Fatalf("%s: want %d rows and no unmasked address, got %s", path, rows, page.Body)
		}
		return page
	}
	bounce := open("/notifications/"+n.ID.String(), http.StatusOK, 0)
	bounce.wantText(t, http.StatusOK, "Further messages to this address are blocked", "Redrive is unavailable")
	open(bounce.link("a***@example.com"), http.StatusOK, 1)
	open("/suppressions?recipient_of="+n.ID.String(), http.StatusOK, 1)
	suppression := open(bounce.link("View the suppression"), http.StatusOK, 1)
	id := n.Deliveries[0].ID.String()
	if got := suppression.link(id); got != "/notifications/"+n.ID.String()+"#"+id {
		t.Errorf("the delivery's link is %q", got)
	}
	for _, id := range []string{"sup_0", "sup_zz", "other"} {
		open("/suppressions?id="+id, http.StatusOK, 0)
	}
	site.submitForm(t, bounce.link("View the suppression"), findFormName(t, suppression, "remove"), nil).wantText(t, http.StatusOK, "Suppression removed.")
	before := len(s.providers.Effects())
	site.submitForm(t, "/notifications/"+n.ID.String(), "redrive "+id, nil).wantText(t, http.StatusOK, "Delivery redriven.")
	if n := s.send("receipt", "bounce", "annabel@example.com", emailTo("annabel@example.com")); n.State != notifier.StateSent || len(s.providers.Effects()) != before+1 {
		t.Errorf("got %s and %d more emails, want one sent", n.State, len(s.providers.Effects())-before)
	}
	s.callAPI(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "annabel@example.com"}`, nil)
	open(bounce.link("a***@example.com"), http.StatusNotFound, 0)
}

// Every example type has a preview, and its request works when pasted into a shell.
func TestPolicyPage_Example(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	site := s.signIn(t)
	for _, typ := range s.policies.Types() {
		// Nothing must be sent, because the placeholder URLs are not the simulator's.
		if status := s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"type": "`+typ+`"}`, nil); status >= http.StatusMultipleChoices {
			t.Fatalf("pause %s: got status %d", typ, status)
		}
		page := site.get(t, "/policies?type="+url.QueryEscape(typ))
		page.wantText(t, http.StatusOK, "Variables", "Preview")
		if strings.Contains(page.Body.String(), "callout") {
			t.Errorf("%s: the page reports a problem: %s", typ, page.text("main"))
		}
		curl := exec.Command("sh", "-c", page.findElements("pre")[0].FirstChild.Data)
		curl.Env = append(os.Environ(), "NOTIFIER_SERVER="+s.url, "NOTIFIER_API_KEY="+apiKey, "no_proxy=127.0.0.1")
		if out, err := curl.Output(); err != nil || !strings.Contains(string(out), `"id":"ntf_`) {
			t.Errorf("%s: got %s, %v", typ, out, err)
		}
	}
	frame := func(page response) string {
		got := site.get(t, attr(page.findElements("iframe")[0], "src"))
		if policy := got.Header().Get("Content-Security-Policy"); got.Code != http.StatusOK || !strings.Contains(policy, "sandbox") {
			t.Errorf("got status %d with the policy %q, want a sandboxed preview", got.Code, policy)
		}
		return got.Body.String()
	}
	english := site.get(t, "/policies?type=receipt")
	if frame(english) == frame(site.get(t, strings.TrimSuffix(english.link("de"), "#settings"))) {
		t.Error("the German preview is not translated")
	}
	for _, query := range []string{"frame=0", "type=receipt&frame=1", "type=receipt&frame=-1", "type=login_code&frame=0"} {
		site.get(t, "/policies?"+query).wantText(t, http.StatusNotFound)
	}
}
