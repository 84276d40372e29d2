package dashboard_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/fanout"
)

func TestFanout_CancelAfterAllWereSent(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	upload := func(recipient string) int {
		return s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts",
			`{"key": "may", "type": "news", "recipients": [{"recipient": "`+recipient+`", "to": `+emailTo("ann@example.com")+`}]}`, nil)
	}
	upload("u_1")
	site, path := s.signIn(t), "/fanouts?id="+fanout.ID(calls.DefaultTenant, "may")
	site.awaitText(t, path, "may finished", "there is nothing to cancel")
	site.submitForm(t, path, "cancel", nil).wantText(t, http.StatusOK, "Nothing to cancel", "may finished")
	if status := upload("u_2"); status != http.StatusConflict {
		t.Errorf("a later upload got status %d, want 409", status)
	}
}

// The member counts as sent, although the cancellation has stopped its SMS.
func TestFanout_CancelAfterOneChannelWasSent(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.callAPI(t, apiKey, http.MethodPost, "/v1/pauses", `{"channel": "sms"}`, nil)
	s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts", `{"key": "may", "type": "order_shipped", "data": {"order_id": "1", "carrier": "DHL"},
		"recipients": [{"recipient": "u_1", "to": {"email": "ann@example.com", "sms": "+12025550123"}}]}`, nil)
	site, id := s.signIn(t), fanout.ID(calls.DefaultTenant, "may")
	site.awaitText(t, "/notifications?state=sent&fanout="+id, "u_1")
	form := site.fillForm(t, "/fanouts?id="+id, "cancel", nil)
	site.submit(t, form)
	site.awaitText(t, "/fanouts?id="+id, "may cancelled", "1 of 1")
	site.awaitText(t, "/fanouts", "may cancelled")
	wantNoText(t, site.submit(t, form), "Nothing to cancel")
}

type scheduledMember struct{ dashboard.Inspector }

func (scheduledMember) SampleMember(_ context.Context, f *fanout.Fanout) (*notifier.Notification, bool, error) {
	return &notifier.Notification{Type: f.Type, SendAt: time.Now().Truncate(time.Hour).Add(5 * time.Hour)}, false, nil
}

func TestFanouts_ScheduledButTooLargeToCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newIncidentFake(t, time.Now())
		f.slow = 2 * time.Second
		cfg := f.config()
		newSite(cfg).get(t, "/fanouts").wantText(t, http.StatusOK, "truck-7 not counted")
		cfg.Inspector = scheduledMember{cfg.Inspector}
		newSite(cfg).get(t, "/fanouts").wantText(t, http.StatusOK, "truck-7 scheduled")
	})
}

// largeFanout needs three calls to cancel its members.
type largeFanout struct {
	calls.Backend
	calls atomic.Int32
}

func (l *largeFanout) CancelAll(_ context.Context, s notifier.Selection, _ notifier.Cancellation) (notifier.Acted, error) {
	time.Sleep(10 * time.Second)
	l.calls.Add(1)
	return notifier.Acted{Done: 100, Next: map[string]string{"": "1", "1": "2"}[s.Cursor]}, nil
}

func TestFanout_CancelLarge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newIncidentFake(t, time.Now())
		cfg := f.config()
		backend := &largeFanout{Backend: cfg.Calls.Backend}
		cfg.Calls.Backend = backend
		page := newSite(cfg).submitForm(t, "/fanouts?id="+f.fanouts[0].ID, "cancel", nil)
		page.wantText(t, http.StatusOK, "truck-7 cancelling", "cancelling 400")
		wantNoText(t, page, "Cancel fan-out", "Finish cancelling", "pending 400")
		time.Sleep(time.Minute)
		if got := backend.calls.Load(); got != 3 {
			t.Errorf("got %d calls, want all 3", got)
		}
	})
}

// failedCancellation cannot cancel any member.
type failedCancellation struct{ calls.Backend }

func (failedCancellation) CancelAll(context.Context, notifier.Selection, notifier.Cancellation) (notifier.Acted, error) {
	return notifier.Acted{}, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is unavailable"}
}

func TestFanout_FinishInterruptedCancellation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newIncidentFake(t, time.Now())
		cfg, path := f.config(), "/fanouts?id="+f.fanouts[0].ID
		cfg.Calls.Backend = failedCancellation{cfg.Calls.Backend}
		newSite(cfg).submitForm(t, path, "cancel", nil).wantText(t, http.StatusServiceUnavailable, "truck-7 cancelling", "Finish cancelling")

		time.Sleep(2 * time.Minute)
		cfg = f.config()
		backend := &largeFanout{Backend: cfg.Calls.Backend}
		cfg.Calls.Backend = backend
		newSite(cfg).submitForm(t, path, "cancel", nil).wantText(t, http.StatusOK, "Cancelled the fan-out.")
		time.Sleep(time.Minute)
		if got := backend.calls.Load(); got != 3 {
			t.Errorf("got %d calls, want all 3", got)
		}
	})
}
