package dashboard_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
)

// pagedRedriver records bulk redrives, and returns their result in two pages.
type pagedRedriver struct {
	*fake
	got []notifier.Selection
}

func (r *pagedRedriver) RedriveAll(_ context.Context, s notifier.Selection, _ notifier.Redrive) (notifier.Acted, error) {
	r.got = append(r.got, s)
	if s.Cursor == "" {
		return notifier.Acted{Done: 2, Skipped: 1, Next: "more"}, nil
	}
	return notifier.Acted{Done: 1, Already: 4}, nil
}

func TestRetryNow_SelectsOneURL(t *testing.T) {
	t.Parallel()
	const address = "https://example.com/hook"
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelWebhook, State: notifier.StatePending, Reason: notifier.ReasonBreaker},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StatePending, Reason: notifier.ReasonBreaker},
		notifier.DeliveryState{Channel: notifier.ChannelWebhook, State: notifier.StatePending, Reason: notifier.ReasonScheduled})
	redriver := &pagedRedriver{fake: f}
	cfg := f.config()
	inspector := &fixedDetails{Inspector: cfg.Inspector, details: admin.Details{Address: address}}
	cfg.Calls.Backend = redriver
	cfg.Inspector = inspector
	s := newSite(cfg)
	path := "/notifications/" + n.ID.String()
	form := "retry " + n.Deliveries[0].ID.String()

	page := s.submitForm(t, path, form, nil)
	page.wantText(t, http.StatusOK, "7 webhooks to this URL are due now.", "Skipped 1 webhook that")
	if got := strings.Count(page.text("main"), "Retry now…"); got != 1 {
		t.Errorf("got %d buttons, want one, for the webhook whose host fails", got)
	}
	for _, id := range []string{"", n.Deliveries[1].ID.String()} {
		s.submitForm(t, path, form, url.Values{"form": {"retry " + id}}).wantText(t, http.StatusBadRequest, "does not identify a webhook")
	}
	inspector.details.Address = "" // erased after the page was rendered
	s.do(t, http.MethodPost, path, url.Values{"form": {form}, "token": {page.token()}}).wantText(t, http.StatusConflict, "no longer stored")

	filter := notifier.Filter{State: notifier.StatePending, Channel: notifier.ChannelWebhook, Address: address}
	want := []notifier.Selection{{Tenant: "default", Filter: filter}, {Tenant: "default", Filter: filter, Cursor: "more"}}
	if diff := cmp.Diff(want, redriver.got); diff != "" {
		t.Errorf("selections (-want +got):\n%s", diff)
	}
}

// Scheduled webhooks are never retried, so the number that a request skips is the number that it selected.
func TestRetryNow_Access(t *testing.T) {
	t.Parallel()
	s := startBilling(t)
	later := fmt.Sprintf(`, "send_at": %q`, time.Now().Add(time.Hour).Format(time.RFC3339))
	n := s.submit(apiKey, "paid", s.receiver+"/hooks/acme", later)
	s.submit(apiKey, "refunded", s.receiver+"/hooks/acme", later)
	s.submit(bankKey, "paid", s.receiver+"/hooks/acme", later)
	waiting := "/notifications/" + s.send(apiKey, "paid", s.receiver+"/hooks/other").ID.String()
	path := "/notifications/" + n.ID.String()
	form := "retry " + n.Deliveries[0].ID.String()

	for key, want := range map[string]struct {
		status int
		text   string
	}{
		supportKey: {http.StatusOK, "Skipped 2 webhooks that"},
		ordersKey:  {http.StatusOK, "Skipped 1 webhook that"},
		appKey:     {http.StatusForbidden, "scope"},
		bankKey:    {http.StatusNotFound, "There is no such notification."},
	} {
		user := s.signInWith(t, key)
		page := user.do(t, http.MethodPost, path, url.Values{"form": {form}, "token": {user.get(t, "/policies").token()}})
		if page.Code == http.StatusSeeOther {
			page = user.get(t, page.Header().Get("Location"))
		}
		page.wantText(t, want.status, want.text)
		if strings.Contains(page.Body.String(), "hooks/acme") {
			t.Errorf("%s: the page shows the URL's path", key)
		}
	}
	s.signIn(t).do(t, http.MethodPost, path, url.Values{"form": {form}, "token": {"wrong"}}).wantText(t, http.StatusForbidden)
	s.signInWith(t, appKey).get(t, waiting).wantText(t, http.StatusOK, "Retrying now requires the support or operate scope.")
	s.signInWith(t, ordersKey).get(t, waiting).wantText(t, http.StatusOK, "This retries all waiting webhooks of your API key")
}
