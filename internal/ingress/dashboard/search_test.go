package dashboard_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// The form keeps a selected type whose policy has been removed.
func TestSearch_RemovedType(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.addNotification(notifier.Notification{Type: "retired", Recipient: "u_1", AcceptedAt: time.Now()}, notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent})
	w := newSite(f.config()).get(t, "/notifications?type=retired")
	w.wantText(t, http.StatusOK, "retired u_1")
	for _, option := range findDescendants(w.findElements("select")[0], "option") {
		if _, chosen := attrs(option)["selected"]; chosen && textOf(option) == "retired" {
			return
		}
	}
	t.Errorf("the form does not name the type: %s", textOf(w.findElements("select")[0]))
}

// searches returns fixed results for a recipient search and an address search.
type searches struct {
	calls.Backend
	recipient, address notifier.Page
}

func (s searches) Search(_ context.Context, query notifier.Search) (notifier.Page, error) {
	if query.Address != "" {
		return s.address, nil
	}
	return s.recipient, nil
}

// Address and recipient matches are merged, even if one search stops at its row limit.
func TestSearch_Address(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	ids := make([]notifier.ID, 4) // the newest first
	for i := range ids {
		ids[i] = f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: time.Now().Add(-time.Duration(i) * time.Hour)},
			notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent}).ID
	}
	for name, c := range map[string]struct {
		searches
		rows int
		more bool
	}{
		"one search hit its limit":  {searches{recipient: notifier.Page{Next: ids[2]}, address: notifier.Page{IDs: ids[:2]}}, 2, true},
		"both found some":           {searches{recipient: notifier.Page{IDs: ids[1:2]}, address: notifier.Page{IDs: ids[:3]}}, 3, false},
		"matches beyond the cursor": {searches{recipient: notifier.Page{IDs: ids[:2], Next: ids[1]}, address: notifier.Page{IDs: ids[2:]}}, 2, true},
	} {
		cfg := f.config()
		c.searches.Backend = cfg.Calls.Backend
		cfg.Calls.Backend = c.searches
		w := newSite(cfg).get(t, "/notifications?q=ann%40example.com")
		w.wantText(t, http.StatusOK)
		if got := strings.Contains(w.text("main"), "have not been searched yet"); got != c.more {
			t.Errorf("%s: reports an incomplete search: %t, want %t", name, got, c.more)
		}
		older := w.link("Older") != ""
		if rows := w.countRows(); rows != c.rows || older != c.more {
			t.Errorf("%s: got %d rows, more %v; want %d, %v", name, rows, older, c.rows, c.more)
		}
	}
}

// The one search box finds each kind of value on a real server.
func TestSearch_Text(t *testing.T) {
	t.Parallel()
	const customer = "gid://shopify/Customer/7412"
	token := strings.Repeat("ab", 32)
	s := startShop(t)
	s.send("receipt", "by-gid", customer, emailTo("ann@example.com"))
	s.send("order_shipped", "by-token", "bob@example.com", `{"apns": [{"token": "`+token+`"}], "sms": [{"number": "+15555550100"}]}`)
	s.send("receipt", "spring", "u_3", emailTo("cy@example.com"))
	for _, key := range []string{"spring", "digest/week-52"} {
		s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts",
			`{"key": "`+key+`", "type": "news", "recipients": [{"recipient": "u_4", "to": `+emailTo("dee@example.com")+`}]}`, nil)
	}
	support := s.signInWith(t, supportKey)
	search := func(by *site, text, filters string) response {
		return by.get(t, "/notifications?q="+url.QueryEscape(text)+filters)
	}
	for _, tc := range []struct {
		text, filters string
		rows          int
		want          string
	}{
		{customer, "", 1, "Your receipt"},
		{customer, "&channel=sms", 0, "No notifications found."},
		{"bob@example.com", "&channel=sms", 1, "order_shipped"},
		{token, "", 1, "order_shipped"},
		{"ann@example..com", "", 0, "It is not a valid address either: "},
		{"spring", "", 1, "View the fan-out"},
		{"short-token", "", 0, "Search for this text as an address"},
	} {
		page := search(support, tc.text, tc.filters)
		page.wantText(t, http.StatusOK, tc.want)
		if page.countRows() != tc.rows || strings.Contains(page.Body.String(), `<p class="problem"`) {
			t.Errorf("%s%s: got %s, want %d rows and no error", tc.text, tc.filters, page.text("main"), tc.rows)
		}
	}

	want := "/fanouts?id=" + fanout.ID("default", "digest/week-52")
	if got := search(support, "digest/week-52", "").Header().Get("Location"); got != want {
		t.Errorf("a fan-out's key leads to %q, want %q", got, want)
	}
	for _, key := range []string{bankKey, ordersKey} {
		search(s.signInWith(t, key), "digest/week-52", "").wantText(t, http.StatusOK, "No notifications found.")
	}

	byAddress := support.get(t, "/notifications?address=ann@example.com")
	if byAddress.countRows() != 1 || byAddress.link("address: ann@example.com ×") == "" {
		t.Errorf("a link by address gives %s, want one row and a removable filter", byAddress.text("main"))
	}
}

func TestSearch_FiltersAreCollapsedUntilUsed(t *testing.T) {
	t.Parallel()
	s := newSite(newIncidentFake(t, time.Now()).config())
	for query, want := range map[string]string{
		"":                             "",
		"?q=u_42&within=all":           "",
		"?q=u_42&within=1h":            "Filters (1)",
		"?type=price_drop&channel=sms": "Filters (2)",
		"?day=2026-01-31&within=7d":    "Filters (1)",
	} {
		page := s.get(t, "/notifications"+query)
		visible := page.visibleText("main")
		if strings.Contains(visible, "Or on day") != (want != "") || !strings.Contains(visible, want) {
			t.Errorf("%q: got %q, want %q", query, visible, want)
		}
		if got := strings.Count(page.Body.String(), `type="search"`); got != 1 {
			t.Errorf("%q: got %d search boxes, want 1", query, got)
		}
	}
}
