package dashboard_test

import (
	"net/http"
	"net/url"
	"testing"
)

// resubmitSearch submits a search page's hidden fields with the given text, and follows a redirect.
func resubmitSearch(t *testing.T, s *site, path, text string) response {
	t.Helper()
	fields := url.Values{"q": {text}}
	for _, form := range s.get(t, path).findElements("form") {
		for _, input := range findDescendants(form, "input") {
			if attr(form, "role") == "search" && attr(input, "type") == "hidden" {
				fields.Set(attr(input, "name"), attr(input, "value"))
			}
		}
	}
	page := s.get(t, "/notifications?"+fields.Encode())
	if page.Code == http.StatusSeeOther {
		return s.get(t, page.Header().Get("Location"))
	}
	return page
}

func TestSearch_FiltersOfEarlierSearch(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.send("statement", "k1", "ann", emailTo("ann@example.com"))
	shop.send("statement", "k2", "bob", emailTo("bob@example.com"))
	shop.send("statement", "k3", "bob", emailTo("bob@example.com"))
	s := shop.signIn(t)

	for name, tc := range map[string]struct {
		query, text string
		rows        int
	}{
		"new text after a miss":          {"address=Bob+Stone", "bob@example.com", 2},
		"new text after another address": {"address=ann@example.com", "bob", 2},
		"changed text":                   {"q=ann&address=ann@example.com", "bob", 2},
		"unchanged text":                 {"q=bob&address=ann@example.com", "bob", 0},
		"cleared text":                   {"q=bob&address=ann@example.com", "", 1},
		"new text with another filter":   {"address=ann@example.com&account=other", "bob", 0},
	} {
		if got := resubmitSearch(t, s, "/notifications?"+tc.query, tc.text).countRows(); got != tc.rows {
			t.Errorf("%s: got %d rows, want %d", name, got, tc.rows)
		}
	}

	for query, want := range map[string]string{
		"q=bob&state=dead&within=1h":          "/notifications?q=bob&within=all",
		"q=bob&account=other":                 "/notifications?q=bob&within=all",
		"q=bob&address=ann@example.com":       "/notifications?q=bob&within=all",
		"address=bob@example.com&channel=sms": "/notifications?address=bob%40example.com&within=all",
		"q=nobody":                            "",
		"q=nobody&within=1h":                  "",
		"state=dead&channel=sms":              "",
	} {
		if got := s.get(t, "/notifications?"+query).link("Search without filters"); got != want {
			t.Errorf("%s: got the link %q, want %q", query, got, want)
		}
	}

	s.get(t, "/notifications?type=statement&state=sent,dead&within=1h").wantText(t, http.StatusOK, "type: statement · state: sent, dead · accepted: last 1h")
}
