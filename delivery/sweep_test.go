package delivery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// A two-month cap counts a message sent six weeks ago, even after a restart.
func TestCaps_LongWindowOverARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rarely := deliverytest.WithPolicy("nudge", "order: claim_first\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n"+
			"caps: [{name: rare, per: [recipient], limit: 1, window: 1440h}]\n")
		w := deliverytest.NewWorld(t, rarely)
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "a")).ID); d.State != notifier.StateSent {
			t.Fatalf("got %s %s, want the first one sent", d.State, d.Reason)
		}
		w.Stop()
		time.Sleep(42 * 24 * time.Hour)
		w = deliverytest.OpenWorld(t, w.Path, rarely)
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "b")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s for a second one within the window, want capped", d.State, d.Reason)
		}
	})
}
