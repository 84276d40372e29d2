package delivery_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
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
		runScenario(t, name, policy, func(s *scenario) {
			first, second := noteRequest("first"), noteRequest("second")
			second.To = first.To
			s.wantEnd(s.send(first), "sent")
			time.Sleep(100*time.Second - tc.early)
			id := s.send(second)
			if tc.want == capped {
				s.wantStates(id, capped)
				return
			}
			s.wantStates(id, "pending cap")
			s.wantEnd(id, "sent")
			s.wantCalls("first:shop second:shop", 100*time.Second)
		})
	}
}

// A cap that has room every few seconds must still drop a runaway's excess.
func TestCaps_WaitDoesNotLetARunawayTrickleOut(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [apns]\nexpires_after: 1h\ncaps: [{name: offers, limit: 20, window: 100s}]"
	runScenario(t, "burst after steady traffic", policy, func(s *scenario) {
		for i := range 20 {
			time.Sleep(5 * time.Second)
			s.send(noteRequest(fmt.Sprint("steady", i)))
		}
		time.Sleep(time.Second)
		for i := range 20 {
			s.send(noteRequest(fmt.Sprint("burst", i)))
		}
		time.Sleep(2 * time.Minute)
		s.withLock(func() {
			if got := len(s.calls); got != 22 {
				s.t.Errorf("got %d calls, want 20, and two for the room within a tenth of the window", got)
			}
		})
	})
}

func TestCaps_SignInTypeDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("login", "order: send_first\nchannels: [apns]\nexpires_after: 5m\nsign_in: true\n"+
			"data: {n: {required: true, code: true}}\ncaps: [{name: codes, limit: 1, window: 100s}]\n"))
		w.waitEnded(w.accept(newRequest("login", "first")).ID)
		time.Sleep(95 * time.Second)
		if d := w.waitEnded(w.accept(newRequest("login", "second")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("got %s %s, want the code to be capped", d.State, d.Reason)
		}
	})
}
