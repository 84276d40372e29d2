package delivery_test

import (
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// With shortKeyPolicy, an idempotency key expires shortKeyLifetime after acceptance.
const (
	shortKeyPolicy   = "expires_after: 15s\ndedupe_window: 5s\ntombstone: 5s\n"
	shortKeyLifetime = 20 * time.Second
)

// reuseKey waits until the idempotency key "k" has expired, and checks that a notification that reuses it is sent at once.
func (s *scenario) reuseKey(wantStates string) {
	s.t.Helper()
	time.Sleep(time.Until(s.start.Add(shortKeyLifetime)))
	time.Sleep(50 * time.Millisecond) // the first acceptance was shortly after s.start
	s.withLock(func() {
		s.calls = nil
		s.start = time.Now()
	})
	s.wantEnd(s.send(noteRequest("k")), wantStates)
	s.wantCalls("k:shop", 0)
}

func TestReusedKey_IsSent(t *testing.T) {
	t.Parallel()
	const (
		sendFirst  = shortKeyPolicy + "order: send_first\nchannels: [{channel: apns}]\n"
		claimFirst = shortKeyPolicy + "order: claim_first\nchannels: [{channel: apns}]\n"
		route      = shortKeyPolicy + "order: claim_first\n" + pushThenEmail
		routeSent  = "sent, suppressed gave_up"
	)
	down := respondRetryAfter(time.Minute)
	hung := down.after(40 * time.Second) // outlasts its permit
	for setup, configure := range map[string]func(*testing.T, *delivery.Config){
		"one process":   func(*testing.T, *delivery.Config) {},
		"shared claims": func(_ *testing.T, c *delivery.Config) { c.SoleOwner = false },
		"ledger clock ahead": func(t *testing.T, c *delivery.Config) {
			c.SoleOwner = false
			withClockOffset(t, 40*time.Minute)(c, nil)
		},
	} {
		for name, tc := range map[string]struct {
			policy        string
			responses     []response
			first, second string
		}{
			"acquisition":      {sendFirst, nil, "sent", "sent"},
			"renewal":          {sendFirst + "lease: 15s", []response{respondOK.after(12 * time.Second)}, "sent", "sent"},
			"late response":    {sendFirst, []response{respondOK.after(19 * time.Second)}, "sent", "sent"},
			"permit":           {claimFirst, nil, "sent", "sent"},
			"kept claim":       {claimFirst, []response{respondRefused}, "rejected refused", "sent"},
			"sweep":            {claimFirst, []response{hung}, "unknown worker_lost", "sent"},
			"route":            {route, []response{down, respondOK.after(8 * time.Second)}, "suppressed gave_up, sent", routeSent},
			"refused route":    {route, []response{down, respondRefused.after(8 * time.Second)}, "suppressed gave_up, rejected refused", routeSent},
			"sweep of a route": {route, []response{down, hung}, "suppressed gave_up, unknown worker_lost", routeSent},
		} {
			runScenario(t, setup+"/"+name, tc.policy, func(s *scenario) {
				s.scriptResponses(tc.responses...)
				s.wantEnd(s.send(noteRequest("k")), tc.first)
				s.reuseKey(tc.second)
			}, configure)
		}
		runScenario(t, setup+"/failed outcome write", sendFirst, func(s *scenario) {
			s.ledger.setFaults(nil, func() error { return errors.New("the disk is full") })
			id := s.send(noteRequest("k"))
			time.Sleep(time.Second)
			s.ledger.setFaults(nil, nil)
			s.wantEnd(id, "sent")
			s.reuseKey("sent")
		}, configure)
	}
}

// The redrives of two notifications with the same key share a tombstone, so the second must wait for it to end.
func TestReusedKey_RedriveBoth(t *testing.T) {
	t.Parallel()
	const policy = shortKeyPolicy + "order: send_first\nlease: 10s\nchannels: [{channel: apns}]\n"
	for name, tc := range map[string]struct {
		wait  time.Duration
		calls int
	}{
		"within the tombstone": {0, 3},
		"after the tombstone":  {time.Minute, 4},
	} {
		runScenario(t, name, policy, func(s *scenario) {
			s.scriptResponses(respondRefused, respondRefused)
			first := s.send(noteRequest("k"))
			time.Sleep(shortKeyLifetime)
			second := s.send(noteRequest("k"))
			for _, id := range []notifier.ID{first, second} {
				redrive := notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, ExpiresAt: time.Now().Add(time.Hour)}
				if _, _, err := s.engine.Redrive(s.t.Context(), "default", redrive); err != nil {
					s.t.Fatal(err)
				}
				s.wantEnd(id, "rejected refused, sent")
				time.Sleep(tc.wait)
			}
			s.withLock(func() {
				if len(s.calls) != tc.calls {
					s.t.Errorf("got %d calls, want %d", len(s.calls), tc.calls)
				}
			})
		})
	}
}
