package outages

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestLastTenth(t *testing.T) {
	t.Parallel()
	// The second delay would outlast the message.
	const policy = "channels: [apns]\nexpires_after: 10m\nretry: {initial: 1m, factor: 100, max: 1h}\n"
	greylisted := deliverytest.Response{Result: deliverytest.ResultGreylisted}
	deliverytest.RunScenario(t, "unsent attempts", "order: send_first\n"+policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(greylisted, greylisted)
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.WantStates(id, "sent")
		s.WantCalls("k:shop k:shop k:shop", 9*time.Minute-time.Second)
	})
	const quiet = "order: send_first\n" + policy + "quiet_hours: {zone: UTC, from: '00:05', to: "
	deliverytest.RunScenario(t, "quiet hours until the expiry", quiet+"'01:00'}", func(s *deliverytest.Scenario) {
		s.ScriptResponses(greylisted, greylisted)
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.WantStates(id, "sent")
		s.WantCalls("k:shop k:shop k:shop", 4*time.Minute+29*time.Second)
	})
	deliverytest.RunScenario(t, "quiet hours that end sooner", quiet+"'00:07'}", func(s *deliverytest.Scenario) {
		s.ScriptResponses(greylisted, greylisted)
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.WantStates(id, "sent")
		s.WantCalls("k:shop k:shop k:shop", 9*time.Minute-time.Second)
	})
	deliverytest.RunScenario(t, "claim_first", "order: claim_first\n"+policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(greylisted, greylisted)
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.WantStates(id, "expired too_late")
	})
	deliverytest.RunScenario(t, "Retry-After beyond the expiry", "order: send_first\n"+policy, func(s *deliverytest.Scenario) {
		rejection := deliverytest.RespondTransient
		rejection.RetryAfter = time.Hour
		s.ScriptResponses(rejection)
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.WantStates(id, "expired too_late")
	})
}

// slowFourthClaim delays the claim of a delivery's fourth attempt.
type slowFourthClaim struct {
	*claims.Memory
	delay time.Duration
}

func (s slowFourthClaim) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	answer, err := s.Memory.Acquire(ctx, c, ttl)
	if c.Fence == 4 {
		time.Sleep(s.delay)
	}
	return answer, err
}

func TestUntilExpiry_ExpiresDuringAnAttempt(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nchannels: [apns]\nexpires_after: 30s\nlease: 2m\nretry: {initial: 100ms, max: 100ms}"
	deliverytest.RunScenario(t, "three unknown outcomes", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondLost, deliverytest.RespondLost)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "unknown unknowns_used")
	}, func(_ *testing.T, c *delivery.Config) {
		c.Claims = slowFourthClaim{claims.NewMemory(), 30 * time.Second}
	})
}
