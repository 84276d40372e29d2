package delivery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

// A two-month cap counts a message sent six weeks ago, even after a restart.
func TestCaps_LongWindowOverARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rarely := withPolicy("nudge", "order: claim_first\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n"+
			"caps: [{name: rare, per: [recipient], limit: 1, window: 1440h}]\n")
		w := newWorld(t, rarely)
		if d := w.waitEnded(w.accept(newRequest("nudge", "a")).ID); d.State != notifier.StateSent {
			t.Fatalf("got %s %s, want the first one sent", d.State, d.Reason)
		}
		w.stop()
		time.Sleep(42 * 24 * time.Hour)
		w = openWorld(t, w.path, rarely)
		if d := w.waitEnded(w.accept(newRequest("nudge", "b")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s for a second one within the window, want capped", d.State, d.Reason)
		}
	})
}
