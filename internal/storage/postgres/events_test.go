package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
)

func captureEvents(t *testing.T, url string, enable bool) {
	t.Helper()
	if err := postgres.CaptureEvents(t.Context(), url, enable); err != nil {
		t.Fatal(err)
	}
}

func TestCaptureEvents(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l := openTestLedger(t, url)
	wantCaptured := func(when string, want int) {
		t.Helper()
		acceptAndComplete(t, l, when, notifier.StateSent)
		if got, err := l.PublishEvents(t.Context(), 10); err != nil || got != want {
			t.Fatalf("%s: got %d inbox rows, %v; want %d", when, got, err, want)
		}
	}
	captureEvents(t, url, true)
	captureEvents(t, url, true)
	wantCaptured("without a feed", 0)
	if err := l.RegisterFeeds(t.Context(), []string{"shop"}); err != nil {
		t.Fatal(err)
	}
	wantCaptured("with a feed", 1)
	captureEvents(t, url, false)
	captureEvents(t, url, false)
	wantCaptured("without triggers", 0)
	if s, err := l.FeedStatus(t.Context()); err != nil || s.Capturing {
		t.Errorf("without triggers: got %+v, %v", s, err)
	}

	execSQL(t, url, `UPDATE event SET reason = 'invalid_address'; DELETE FROM notification; DELETE FROM delivery; DELETE FROM outcome`)
	page, err := l.Events(t.Context(), "shop", "", 10)
	if err != nil || len(page.Events) != 1 || page.Events[0].Key+page.Events[0].Recipient+page.Events[0].Address != "" {
		t.Errorf("after retention: got %+v, %v; want one event without personal data", page, err)
	}
}

// The suppression and its event are one commit, and both work before roles.sql is run again.
func TestUnsubscribe_Atomic(t *testing.T) {
	t.Parallel()
	owner := privateDatabase(t)
	l := openTestLedger(t, nodeRoleURL(t, owner))
	if err := l.RegisterFeeds(t.Context(), []string{"shop"}); err != nil {
		t.Fatal(err)
	}
	s := notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: "ann@example.com"}, Cause: notifier.CauseUnsubscribe}
	id := notifier.DeliveryID{Notification: notifier.ID{1}}
	execSQL(t, owner, `ALTER TABLE unsubscription RENAME TO unavailable`)
	if _, err := l.Unsubscribe(t.Context(), s, id); err == nil {
		t.Fatal("the unsubscribe succeeded without its table")
	}
	if list, err := l.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: "shop", Limit: 1}); err != nil || len(list) != 0 {
		t.Fatalf("got %+v, %v; want no suppression without an event", list, err)
	}
	execSQL(t, owner, `ALTER TABLE unavailable RENAME TO unsubscription`)
	if _, err := l.Unsubscribe(t.Context(), s, id); err != nil {
		t.Fatal(err)
	}
	if got, err := l.PublishEvents(t.Context(), 10); err != nil || got != 1 {
		t.Errorf("got %d events, %v; want 1", got, err)
	}
}
