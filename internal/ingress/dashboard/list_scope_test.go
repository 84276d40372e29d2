package dashboard_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"
)

// A filter narrows the suppressions of a masked recipient, and a search for someone else replaces that recipient.
func TestSuppressions_SearchFromMaskedRecipient(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	ann := s.bounce("receipt", "ann", "ann@example.com", emailTo("ann@example.com"))
	abe := s.bounce("receipt", "abe", "abe@example.com", emailTo("abe@example.com"))
	site := s.signIn(t)
	page := site.get(t, "/suppressions?recipient_of="+ann.ID.String())
	for _, tc := range []struct{ field, value, want string }{
		{"channel", "email", ann.Deliveries[0].ID.String()},
		{"address", "abe@example.com", abe.Deliveries[0].ID.String()},
		{"recipient", "abe@example.com", abe.Deliveries[0].ID.String()},
	} {
		q := url.Values{}
		for _, form := range page.findElements("form") {
			if attr(form, "aria-label") != "Suppressions" {
				continue
			}
			for _, input := range findDescendants(form, "input") {
				q.Set(attr(input, "name"), attr(input, "value"))
			}
		}
		q.Set(tc.field, tc.value)
		found := site.get(t, "/suppressions?"+q.Encode())
		found.wantText(t, http.StatusOK, tc.want)
		if got := found.countRows(); got != 1 {
			t.Errorf("%s: got %d suppressions, want 1", tc.field, got)
		}
	}
}

// A fan-out counts each notification in one state, but a search finds it by the state of any of its deliveries.
func TestFanout_CountsAreNotLinks(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	id := f.fanouts[0].ID
	page := newSite(f.config()).get(t, "/fanouts?id="+id)
	page.wantText(t, http.StatusOK, "sent 600")
	if got := page.link("600"); got != "" {
		t.Errorf("the count links to %s, which can list more notifications", got)
	}
	want := "/notifications?fanout=" + id + "&state=sent"
	if got := page.link("All with sent deliveries"); got != want {
		t.Errorf("got the link %q, want %q", got, want)
	}
}
