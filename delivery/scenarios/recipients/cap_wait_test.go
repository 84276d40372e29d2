package recipients

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestCaps_WaitsForRoomWithinATenth(t *testing.T) {
	t.Parallel()
	const (
		push   = "channels: [apns]\nexpires_after: 1h\n"
		capped = "suppressed capped"
	)
	for name, tc := range map[string]struct {
		policy, scope string
		early         time.Duration
		want          string
	}{
		"claim_first":       {"order: claim_first\n" + push, "recipient", 9 * time.Second, "sent"},
		"send_first":        {"order: send_first\n" + push, "recipient", 9 * time.Second, "sent"},
		"address cap":       {"order: claim_first\n" + push, "address", 9 * time.Second, "sent"},
		"more than a tenth": {"order: claim_first\n" + push, "recipient", 11 * time.Second, capped},
		"tenant cap":        {"order: claim_first\n" + push, "tenant", 5 * time.Second, capped},
		"expires first":     {"order: claim_first\nchannels: [apns]\nexpires_after: 5s\n", "recipient", 9 * time.Second, capped},
	} {
		policy := tc.policy + "caps: [{name: digest, limit: 1, window: 100s, scope: " + tc.scope + "}]"
		deliverytest.RunScenario(t, name, policy, func(s *deliverytest.Scenario) {
			first, second := deliverytest.NoteRequest("first"), deliverytest.NoteRequest("second")
			second.To = first.To
			s.WantEnd(s.Submit(first), "sent")
			time.Sleep(100*time.Second - tc.early)
			id := s.Submit(second)
			if tc.want == capped {
				s.WantStates(id, capped)
				return
			}
			s.WantStates(id, "pending cap")
			s.WantEnd(id, "sent")
			s.WantCalls("first:shop second:shop", 100*time.Second)
		})
	}
}

// A cap that has room every few seconds must still drop a runaway's excess.
func TestCaps_WaitDoesNotLetARunawayTrickleOut(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [apns]\nexpires_after: 1h\ncaps: [{name: offers, limit: 20, window: 100s}]"
	deliverytest.RunScenario(t, "burst after steady traffic", policy, func(s *deliverytest.Scenario) {
		for i := range 20 {
			time.Sleep(5 * time.Second)
			s.Submit(deliverytest.NoteRequest(fmt.Sprint("steady", i)))
		}
		time.Sleep(time.Second)
		for i := range 20 {
			s.Submit(deliverytest.NoteRequest(fmt.Sprint("burst", i)))
		}
		time.Sleep(2 * time.Minute)
		s.WithLock(func() {
			if got := len(s.Calls); got != 22 {
				s.T.Errorf("got %d calls, want 20, and two for the room within a tenth of the window", got)
			}
		})
	})
}

func TestCaps_SignInTypeDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("login", "order: send_first\nchannels: [apns]\nexpires_after: 5m\nsign_in: true\n"+
			"data: {n: {required: true, code: true}}\ncaps: [{name: codes, limit: 1, window: 100s}]\n"))
		w.WaitEnded(w.Accept(deliverytest.NewRequest("login", "first")).ID)
		time.Sleep(95 * time.Second)
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("login", "second")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want the code to be capped", d.State, d.Reason)
		}
	})
}
