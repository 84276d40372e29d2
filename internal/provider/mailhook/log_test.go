package mailhook

import (
	"log"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/provider/mailevent"
)

// This test is not parallel, because it redirects the default logger.
func TestReceipts_WarnsOnceAboutMissingID(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	p := newProvider(t, mailevent.Resend)
	r := p.sign(`{"type":"email.delivered","created_at":"2026-03-14T09:30:00Z","data":{"email_id":"m1"}}`)
	for range 3 {
		if receipts, err := p.Receipts("", r.header, r.body); err != nil || len(receipts) > 0 {
			t.Fatalf("got %v, %v, want the event skipped", receipts, err)
		}
	}
	if got := logged.String(); strings.Count(got, "WARN email event without a delivery ID") != 1 {
		t.Errorf("got %q, want one warning", got)
	}
}
