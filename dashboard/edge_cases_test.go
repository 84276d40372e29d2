package dashboard_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func TestNotification_UnusualSummaries(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	now := time.Now()
	unknown := notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, PossibleEffects: 1}
	settled := unknown
	settled.Acts = []notifier.ActView{{At: now, Act: notifier.ActNotSent, By: "ann"}}
	for want, deliveries := range map[string][]notifier.DeliveryState{
		"Sent to nobody: it has no addresses":                                 nil,
		"Sent to 0 of 2 addresses, 1 may or may not have arrived, 1 not sent": {unknown, settled},
	} {
		n := f.add(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: now}, deliveries...)
		if got := newSite(f.config()).get(t, "/notifications/"+n.ID.String()).text("h1"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

type unreadablePauses struct{ calls.Pauser }

func (unreadablePauses) Pauses(context.Context) ([]notifier.Pause, error) {
	return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger cannot be read now"}
}

// The dashboard does not report a healthy state that it cannot verify.
func TestPauses_Unreadable(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Desk.Pauser = unreadablePauses{cfg.Desk.Pauser}
	s := newSite(cfg)
	if got := s.get(t, "/").text("h1"); got != "Nobody can tell now what is paused" {
		t.Errorf("got %q", got)
	}
	w := s.get(t, "/stopped")
	w.wantText(t, http.StatusOK, "This cannot be read now: the ledger does not answer.")
	if strings.Contains(w.text("main"), "Nothing is stopped") {
		t.Errorf("the page says that nothing is stopped: %s", w.text("main"))
	}
}

type unreadableQueue struct{}

func (unreadableQueue) Late(context.Context, time.Duration) ([]notifier.Backlog, error) {
	return nil, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger cannot be read now"}
}

func TestBacklog_Unreadable(t *testing.T) {
	t.Parallel()
	cfg := newFake(t).config()
	cfg.Queue = unreadableQueue{}
	if got := newSite(cfg).get(t, "/").text("h1"); got != "Whether messages wait to be sent cannot be read now" {
		t.Errorf("got %q", got)
	}
}

// Counts that reached the limit are shown as lower bounds.
func TestAttention_TruncatedCounts(t *testing.T) {
	t.Parallel()
	f := incident(t, time.Now())
	f.toSettle[1].More = true
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "At least 1,204 of order_shipped were given up, oldest over 3 h")
	s.get(t, "/settle").wantText(t, http.StatusOK, "At least 1,204 of order_shipped were given up", "3 of weekly_digest may or may not have arrived")
}
