package recipients

import (
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// With shortKeyPolicy, an idempotency key expires shortKeyLifetime after acceptance.
const (
	shortKeyPolicy   = "expires_after: 15s\ndedupe_window: 5s\ntombstone: 5s\n"
	shortKeyLifetime = 20 * time.Second
)

// reuseKey waits until the idempotency key "k" has expired, and checks that a notification that reuses it is sent at once.
func reuseKey(s *deliverytest.Scenario, wantStates string) {
	s.T.Helper()
	time.Sleep(time.Until(s.Start.Add(shortKeyLifetime)))
	time.Sleep(50 * time.Millisecond) // the first acceptance was shortly after s.start
	s.WithLock(func() {
		s.Calls = nil
		s.Start = time.Now()
	})
	s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), wantStates)
	s.WantCalls("k:shop", 0)
}

func TestReusedKey_IsSent(t *testing.T) {
	t.Parallel()
	const (
		sendFirst  = shortKeyPolicy + "order: send_first\nchannels: [{channel: apns}]\n"
		claimFirst = shortKeyPolicy + "order: claim_first\nchannels: [{channel: apns}]\n"
		route      = shortKeyPolicy + "order: claim_first\n" + deliverytest.PushThenEmail
		routeSent  = "sent, suppressed gave_up"
	)
	down := deliverytest.RespondRetryAfter(time.Minute)
	hung := down.After(40 * time.Second) // outlasts its permit
	for setup, configure := range map[string]func(*testing.T, *delivery.Config){
		"one process":   func(*testing.T, *delivery.Config) {},
		"shared claims": func(_ *testing.T, c *delivery.Config) { c.SoleOwner = false },
		"ledger clock ahead": func(t *testing.T, c *delivery.Config) {
			c.SoleOwner = false
			deliverytest.WithClockOffset(t, 40*time.Minute)(c, nil)
		},
	} {
		for name, tc := range map[string]struct {
			policy        string
			responses     []deliverytest.Response
			first, second string
		}{
			"acquisition":   {sendFirst, nil, "sent", "sent"},
			"renewal":       {sendFirst + "lease: 15s", []deliverytest.Response{deliverytest.RespondOK.After(12 * time.Second)}, "sent", "sent"},
			"late response": {sendFirst, []deliverytest.Response{deliverytest.RespondOK.After(19 * time.Second)}, "sent", "sent"},
			"permit":        {claimFirst, nil, "sent", "sent"},
			"kept claim":    {claimFirst, []deliverytest.Response{deliverytest.RespondRefused}, "rejected refused", "sent"},
			"sweep":         {claimFirst, []deliverytest.Response{hung}, "unknown worker_lost", "sent"},
			"route":         {route, []deliverytest.Response{down, deliverytest.RespondOK.After(8 * time.Second)}, "suppressed gave_up, sent", routeSent},
			"refused route": {route, []deliverytest.Response{down, deliverytest.RespondRefused.After(8 * time.Second)},
				"suppressed gave_up, rejected refused", routeSent},
			"sweep of a route": {route, []deliverytest.Response{down, hung}, "suppressed gave_up, unknown worker_lost", routeSent},
		} {
			deliverytest.RunScenario(t, setup+"/"+name, tc.policy, func(s *deliverytest.Scenario) {
				s.ScriptResponses(tc.responses...)
				s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), tc.first)
				reuseKey(s, tc.second)
			}, configure)
		}
		deliverytest.RunScenario(t, setup+"/failed outcome write", sendFirst, func(s *deliverytest.Scenario) {
			s.Ledger.SetFaults(nil, func() error { return errors.New("the disk is full") })
			id := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(time.Second)
			s.Ledger.SetFaults(nil, nil)
			s.WantEnd(id, "sent")
			reuseKey(s, "sent")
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
		deliverytest.RunScenario(t, name, policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondRefused, deliverytest.RespondRefused)
			first := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(shortKeyLifetime)
			second := s.Submit(deliverytest.NoteRequest("k"))
			for _, id := range []notifier.ID{first, second} {
				redrive := notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, ExpiresAt: time.Now().Add(time.Hour)}
				if _, _, err := s.Engine.Redrive(s.T.Context(), "default", redrive); err != nil {
					s.T.Fatal(err)
				}
				s.WantEnd(id, "rejected refused, sent")
				time.Sleep(tc.wait)
			}
			s.WithLock(func() {
				if len(s.Calls) != tc.calls {
					s.T.Errorf("got %d calls, want %d", len(s.Calls), tc.calls)
				}
			})
		})
	}
}
