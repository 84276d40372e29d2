package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// During a rolling upgrade, a node of the next release can store reasons and causes that this release lacks.
func TestUnknownReason(t *testing.T) {
	t.Parallel()
	const explained = "newer release recorded the reason added_later"
	f, now := newFake(t), time.Now()
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: now},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateDead, Reason: "added_later", EndedAt: now})
	f.unresolved = []ledger.UnresolvedGroup{{Type: n.Type, Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateDead, Reason: "added_later",
		Count: 1, Hour: now.Truncate(time.Hour), Oldest: now}}
	f.backlog = []ledger.Backlog{{Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: "waits_anew", Count: 1}}
	s := newSite(f.config())

	s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, explained, "look up added_later in the manual")
	attention := s.get(t, "/attention")
	attention.wantText(t, http.StatusOK, explained)
	s.get(t, attention.link("Review")).wantText(t, http.StatusOK, explained, "u_1", "Redrive")
	overview := s.get(t, "/")
	overview.wantText(t, http.StatusOK, "waits_anew")
	s.get(t, overview.link("sms")).wantText(t, http.StatusOK)
}

func TestUnknownCause(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSuppressed, Reason: notifier.ReasonSuppression, Cause: "first_cause", EndedAt: time.Now()})
	f.pauses = []notifier.Pause{{ID: "pau_1", Type: "price_drop", Cause: "third_cause", Since: time.Now()}}
	cfg := f.config()
	cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{BlockedBy: "sup_1", Cause: "second_cause"}}
	s := newSite(cfg)

	s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "first_cause", "blocked because of a suppression with the cause second_cause.")
	if got := s.get(t, "/").text("h1"); !strings.HasPrefix(got, "Paused by third_cause") {
		t.Errorf("got the headline %q, want the pause", got)
	}
}
