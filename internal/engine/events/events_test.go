package events

import (
	"database/sql"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/feed"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newServiceWithEvent returns a service whose tenant "shop" has one published event.
func newServiceWithEvent(t *testing.T, dir string, hook Webhook) (*Service, *ledgertest.Clock) {
	t.Helper()
	ctx, clock := t.Context(), ledgertest.NewClock()
	l, err := sqlite.Open(ctx, filepath.Join(dir, "notifier.db"), sqlite.WithClock(clock.Now))
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, l.Close()) })
	hook.Secret = "whsec_" + strings.Repeat("a", 32)
	s, err := Open(ctx, Config{Ledger: l, Tenants: map[string]Webhook{"shop": hook}, Log: slog.New(slog.DiscardHandler)})
	mustSucceed(t, err)
	cancelNotification(t, l, "shop", "k")
	_, err = s.publishEvents(ctx)
	mustSucceed(t, err)
	return s, clock
}

// cancelNotification accepts and cancels a notification, which the feed captures as one change.
func cancelNotification(t *testing.T, l *sqlite.Ledger, tenant, key string) {
	t.Helper()
	stored, err := l.Accept(t.Context(), []ledger.Intent{{Tenant: tenant, Key: key, Type: "note", Order: notifier.OrderSendFirst, KeepFor: time.Hour,
		Deliveries: []notifier.Delivery{{Lane: notifier.Lane{Channel: notifier.ChannelSMS, Account: "main", Priority: notifier.PriorityNormal}}}}})
	mustSucceed(t, err)
	_, err = l.CancelMany(t.Context(), tenant, []notifier.DeliveryID{{Notification: stored[0].ID}}, notifier.Cancellation{Reason: notifier.ReasonCaller})
	mustSucceed(t, err)
}

func attemptNextWebhook(t *testing.T, s *Service) Status {
	t.Helper()
	mustSucceed(t, s.pushers["shop"].pushNext(t.Context()))
	status, err := s.Status(t.Context(), "shop")
	mustSucceed(t, err)
	return status
}

func TestPush_BlocksPrivateAddresses(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewTLSServer(http.NotFoundHandler())
	defer receiver.Close()
	s, _ := newServiceWithEvent(t, t.TempDir(), Webhook{URL: receiver.URL + "/token"})
	if got := attemptNextWebhook(t, s); got.Pending != 1 || !strings.HasPrefix(got.LastError, "forbidden_address") || strings.Contains(got.LastError, "/token") {
		t.Errorf("got %+v, want a pending event and forbidden_address without the URL", got)
	}
}

func TestPush_RetriesUntil2xx(t *testing.T) {
	t.Parallel()
	statuses := make(chan int, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(<-statuses) }))
	defer receiver.Close()
	s, clock := newServiceWithEvent(t, t.TempDir(), Webhook{URL: receiver.URL, AllowPrivate: true})
	for i, status := range []int{302, 400, 410, 413, 429, 500} {
		statuses <- status
		if got := attemptNextWebhook(t, s); got.Pending != 1 || got.Failures != i+1 {
			t.Fatalf("after %d: got %+v, want a pending event", status, got)
		}
		clock.Add(maxRetry)
	}
	statuses <- http.StatusNoContent
	if got := attemptNextWebhook(t, s); got != (Status{Pushing: true}) {
		t.Errorf("after 204: got %+v, want no backlog", got)
	}
}

func TestRetryDelay(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		failures         int
		retryAfter, want time.Duration
	}{{0, 0, firstRetry}, {3, 0, 8 * firstRetry}, {1000, 0, maxRetry}, {0, 2 * time.Minute, 2 * time.Minute}, {0, time.Hour, maxRetryAfter}} {
		if got := retryDelay(tt.failures, tt.retryAfter); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestStep_TrimsOldEvents(t *testing.T) {
	t.Parallel()
	s, clock := newServiceWithEvent(t, t.TempDir(), Webhook{})
	clock.Add(feed.Retention + time.Second)
	mustSucceed(t, ledgertest.RunJobs(t.Context(), s.Jobs()))
	if _, err := s.Events(t.Context(), "shop", feed.Position{}.String(), 1); store.ErrorCode(err) != notifier.CodeCursorExpired {
		t.Errorf("got %v, want cursor_expired", err)
	}
}

func TestService_WithoutTenantsNeverUsesTheLedger(t *testing.T) {
	t.Parallel()
	s, err := Open(t.Context(), Config{})
	mustSucceed(t, err)
	s.Run(t.Context())
	if _, err := s.Events(t.Context(), "shop", "", 1); store.ErrorCode(err) != notifier.CodeNotFound {
		t.Errorf("got %v, want not_found", err)
	}
}

func TestEvents_OutliveTheirNotification(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, _ := newServiceWithEvent(t, dir, Webhook{})
	db, err := sql.Open("sqlite", filepath.Join(dir, "notifier.db"))
	mustSucceed(t, err)
	defer db.Close()
	for _, change := range []string{
		`UPDATE event SET reason = 'invalid_address'; UPDATE notification SET key = '', recipient = ''; UPDATE delivery SET address = ''`,
		`DELETE FROM notification; DELETE FROM delivery; DELETE FROM outcome`,
	} {
		_, err := db.ExecContext(t.Context(), change)
		mustSucceed(t, err)
		page, err := s.Events(t.Context(), "shop", "", 1)
		if err != nil || len(page.Events) != 1 || page.Events[0].Key != "" || page.Events[0].Type != "note" {
			t.Errorf("after %s: got %+v, %v; want the event without its key", change, page, err)
		}
	}
}
