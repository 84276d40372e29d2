package dashboard_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestNotification_UnusualSummaries(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	now := time.Now()
	unknown := notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, PossibleEffects: 1}
	settled := unknown
	settled.Acts = []notifier.ActView{{At: now, Act: notifier.ActNotSent, By: "ann"}}
	for want, deliveries := range map[string][]notifier.DeliveryState{
		"Not sent: the notification has no addresses":     nil,
		"Sent to 0 of 2 addresses, 1 unknown, 1 not sent": {unknown, settled},
	} {
		n := f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: now}, deliveries...)
		if got := newSite(f.config()).get(t, "/notifications/"+n.ID.String()).text("h1"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

type unreadablePauses struct{ calls.Backend }

func (unreadablePauses) Pauses(context.Context) ([]notifier.Pause, error) {
	return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is unavailable"}
}

// The dashboard does not report a healthy state that it cannot verify.
func TestPauses_Unreadable(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Calls.Backend = unreadablePauses{cfg.Calls.Backend}
	s := newSite(cfg)
	if got := s.get(t, "/").text("h1"); got != "Pauses could not be read" {
		t.Errorf("got %q", got)
	}
	w := s.get(t, "/pauses")
	w.wantText(t, http.StatusOK, "The ledger is unavailable.")
	if strings.Contains(w.text("main"), "No active pauses") {
		t.Errorf("the page claims that nothing is paused: %s", w.text("main"))
	}
}

type unreadableQueue struct{ dashboard.Engine }

func (unreadableQueue) Backlog(context.Context) ([]ledger.Backlog, error) {
	return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is unavailable"}
}

func TestBacklog_Unreadable(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Engine = unreadableQueue{cfg.Engine}
	if got := newSite(cfg).get(t, "/").text("h1"); got != "The queue could not be read" {
		t.Errorf("got %q", got)
	}
}

// Counts that reached the limit are shown as lower bounds.
func TestAttention_TruncatedCounts(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	f.unresolved[1].More = true
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "At least 1,204 order_shipped deliveries ran out of attempts (oldest over 3 h)")
	s.get(t, "/attention").wantText(t, http.StatusOK, "order_shipped dead ≥ 1,204", "weekly_digest unknown 3")
}

func TestAttention_Pages(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	f.unresolved = slices.Repeat(f.unresolved, 15)
	s := newSite(f.config())
	for path, want := range map[string]int{"/attention": 25, s.get(t, "/attention").link("Older"): 5, "/attention?cursor=30": 25, "/attention?cursor=-1": 25} {
		if got := s.get(t, path).countRows(); got != want {
			t.Errorf("%s: got %d rows, want %d", path, got, want)
		}
	}
}
