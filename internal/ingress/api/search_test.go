package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// fakeSearcher records the last search and returns a preset page.
type fakeSearcher struct {
	calls.Backend
	page       notifier.Page
	err        error
	lastSearch notifier.Search
}

func (f *fakeSearcher) Search(_ context.Context, s notifier.Search) (notifier.Page, error) {
	f.lastSearch = s
	return f.page, f.err
}

func newSearchAPI(f *fakeSearcher, change ...func(*Config)) *testAPI {
	return newTestAPI(append(change, func(c *Config) {
		f.Backend = c.Backend
		c.Backend = f
	})...)
}

func TestSearch_Parameters(t *testing.T) {
	t.Parallel()
	since, until, cursor := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC), time.Date(2026, 12, 2, 9, 0, 0, 1000, time.UTC), notifier.ID{15: 7}
	f := new(fakeSearcher)
	q := url.Values{"type": {"order_shipped"}, "channel": {"email"}, "state": {"rejected"}, "reason": {"invalid_address"}, "recipient": {"u 42"},
		"address": {"Ann+1@example.com"}, "since": {"2026-12-01T10:00:00+01:00"}, "until": {"2026-12-02T09:00:00.000001Z"}, "cursor": {cursor.String()}, "limit": {"500"}}
	w := newSearchAPI(f).doRequest("GET", "/v1/notifications?"+q.Encode(), "")
	if want := `{"notifications":[],"next_cursor":"","since":"2026-12-01T09:00:00Z"}`; w.Code != http.StatusOK || w.Body.String() != want {
		t.Errorf("got %d %s, want %s", w.Code, w.Body, want)
	}
	want := notifier.Search{Tenant: calls.DefaultTenant, Before: cursor, Limit: 500, Filter: notifier.Filter{Type: "order_shipped", Channel: notifier.ChannelEmail,
		State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Recipient: "u 42", Address: "Ann+1@example.com", Since: since, Until: until}}
	if diff := cmp.Diff(want, f.lastSearch); diff != "" {
		t.Errorf("filter (-want +got):\n%s", diff)
	}
}

func TestSearch_WithoutSinceIsTheLastSevenDays(t *testing.T) {
	t.Parallel()
	f := new(fakeSearcher)
	s := newSearchAPI(f)
	began := time.Now()
	s.doRequest("GET", "/v1/notifications", "")
	if week := began.Add(-calls.DefaultSearchRange); f.lastSearch.Since.Before(week) || f.lastSearch.Since.After(time.Now().Add(-calls.DefaultSearchRange)) || f.lastSearch.Limit != calls.DefaultLimit {
		t.Errorf("got since %s and limit %d, want a week before %s, and %d", f.lastSearch.Since, f.lastSearch.Limit, began, calls.DefaultLimit)
	}
	s.doRequest("GET", "/v1/notifications?until=2026-03-08T00:00:00Z", "")
	if want := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC); !f.lastSearch.Since.Equal(want) {
		t.Errorf("with until: got since %s, want %s", f.lastSearch.Since, want)
	}
}

func TestSearch_ReturnsNotifications(t *testing.T) {
	t.Parallel()
	f := new(fakeSearcher)
	s := newSearchAPI(f)
	for key := range 3 {
		n := wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, keyHeader, fmt.Sprint(key)), http.StatusAccepted)
		f.page.IDs = append([]notifier.ID{n.ID}, f.page.IDs...)
	}
	gone := notifier.ID{15: 1}
	f.page.IDs, f.page.Next = slices.Insert(f.page.IDs, 1, gone), f.page.IDs[2]
	var got struct {
		Notifications []json.RawMessage
		NextCursor    string `json:"next_cursor"`
	}
	if err := json.Unmarshal(s.doRequest("GET", "/v1/notifications", "").Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, id := range f.page.IDs {
		if id != gone {
			want = append(want, s.doRequest("GET", "/v1/notifications/"+id.String(), "").Body.String())
		}
	}
	var items []string
	for _, n := range got.Notifications {
		items = append(items, string(n))
	}
	if diff := cmp.Diff(want, items); diff != "" || got.NextCursor != f.page.Next.String() {
		t.Errorf("got the cursor %q, want %v; the notifications differ (-want +got):\n%s", got.NextCursor, f.page.Next, diff)
	}
}

func TestSearch_Rejected(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ query, field, allowed string }{
		{"channel=mail", "channel", "apns, fcm, webpush, email, sms, webhook, expo"},
		{"state=failed", "state", "pending, sending, sent, delivered"},
		{"reason=why", "reason", "invalid_address"},
		{"reason=gate", "reason", "invalid_address"}, // an attempt's reason, not a delivery's
		{"since=2h", "since", "2026-12-01T09:00:00Z"},
		{"until=yesterday", "until", "2026-12-01T09:00:00Z"},
		{"since=2026-12-01T09:00:00", "since", "2026-12-01T09:00:00Z"},
		{"since=2026-12-02T00:00:00Z&until=2026-12-02T00:00:00Z", "until", "later than since"},
		{"cursor=x", "cursor", "next_cursor"},
		{"limit=0", "limit", "1 to 500"},
		{"limit=501", "limit", "1 to 500"},
		{"limit=ten", "limit", "1 to 500"},
		{"state=sent&state=dead", "state", "once"},
	} {
		f := new(fakeSearcher)
		p := wantProblem(t, newSearchAPI(f).doRequest("GET", "/v1/notifications?"+tc.query, ""), http.StatusBadRequest, notifier.CodeInvalid, tc.field)
		if !strings.Contains(p.Detail, tc.allowed) || f.lastSearch.Limit != 0 {
			t.Errorf("%s: got %q, search %+v; want it to contain %q, and no search", tc.query, p.Detail, f.lastSearch, tc.allowed)
		}
	}
	s := newSearchAPI(new(fakeSearcher))
	wantProblem(t, s.doRequest("GET", "/v1/notifications?colour=red", ""), http.StatusBadRequest, notifier.CodeUnknownField, "colour")
	wantProblem(t, s.doRequest("GET", "/v1/notifications?fanout=x", ""), http.StatusBadRequest, notifier.CodeInvalid, "fanout")
	wantProblem(t, s.doRequest("GET", "/v1/notifications?key=k&state=sent", ""), http.StatusBadRequest, notifier.CodeUnsupportedField, "state")
}

// A lookup by idempotency key does not use the Searcher.
func TestSearch_NotUsedForKeyLookup(t *testing.T) {
	t.Parallel()
	f := &fakeSearcher{page: notifier.Page{IDs: []notifier.ID{{15: 1}}}}
	if got := newSearchAPI(f).doRequest("GET", "/v1/notifications?key=k", "").Body.String(); got != `{"notifications":[],"next_cursor":""}` || f.lastSearch.Limit != 0 {
		t.Errorf("got %s, search %+v", got, f.lastSearch)
	}
}

func TestSearch_RestrictedToCaller(t *testing.T) {
	t.Parallel()
	f := new(fakeSearcher)
	s := newSearchAPI(f, func(c *Config) {
		c.Ring = calls.NewKeyring([]calls.Key{secretKey("orders", "shop", []calls.Scope{calls.ScopeRead}, "order_*"), secretKey("sender", "shop", []calls.Scope{calls.ScopeSend})})
	})
	if w := s.doRequest("GET", "/v1/notifications", "", "Authorization", "Bearer nk_orders"); w.Code != http.StatusOK {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
	if f.lastSearch.Tenant != "shop" || !slices.Equal(f.lastSearch.Types, []string{"order_*"}) {
		t.Errorf("got tenant %q and types %v, want those of the key", f.lastSearch.Tenant, f.lastSearch.Types)
	}
	wantProblem(t, s.doRequest("GET", "/v1/notifications?type=invoice", "", "Authorization", "Bearer nk_orders"), http.StatusForbidden, notifier.CodeForbidden, "type")
	wantProblem(t, s.doRequest("GET", "/v1/notifications", "", "Authorization", "Bearer nk_sender"), http.StatusForbidden, notifier.CodeForbidden, "Authorization")
	wantProblem(t, s.doRequest("GET", "/v1/notifications", ""), http.StatusUnauthorized, notifier.CodeUnauthenticated, "Authorization")
}
