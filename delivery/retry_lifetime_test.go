package delivery_test

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
)

func TestLastTenth(t *testing.T) {
	t.Parallel()
	// The second delay would outlast the message.
	const policy = "channels: [apns]\nexpires_after: 10m\nretry: {initial: 1m, factor: 100, max: 1h}\n"
	greylisted := response{Result: resultGreylisted}
	runScenario(t, "unsent attempts", "order: send_first\n"+policy, func(s *scenario) {
		s.scriptResponses(greylisted, greylisted)
		id := s.send(noteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.wantStates(id, "sent")
		s.wantCalls("k:shop k:shop k:shop", 9*time.Minute-time.Second)
	})
	const quiet = "order: send_first\n" + policy + "quiet_hours: {zone: UTC, from: '00:05', to: "
	runScenario(t, "quiet hours until the expiry", quiet+"'01:00'}", func(s *scenario) {
		s.scriptResponses(greylisted, greylisted)
		id := s.send(noteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.wantStates(id, "sent")
		s.wantCalls("k:shop k:shop k:shop", 4*time.Minute+29*time.Second)
	})
	runScenario(t, "quiet hours that end sooner", quiet+"'00:07'}", func(s *scenario) {
		s.scriptResponses(greylisted, greylisted)
		id := s.send(noteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.wantStates(id, "sent")
		s.wantCalls("k:shop k:shop k:shop", 9*time.Minute-time.Second)
	})
	runScenario(t, "claim_first", "order: claim_first\n"+policy, func(s *scenario) {
		s.scriptResponses(greylisted, greylisted)
		id := s.send(noteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.wantStates(id, "expired too_late")
	})
	runScenario(t, "Retry-After beyond the expiry", "order: send_first\n"+policy, func(s *scenario) {
		rejection := respondTransient
		rejection.RetryAfter = time.Hour
		s.scriptResponses(rejection)
		id := s.send(noteRequest("k"))
		time.Sleep(11 * time.Minute)
		s.wantStates(id, "expired too_late")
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
	runScenario(t, "three unknown outcomes", policy, func(s *scenario) {
		s.scriptResponses(respondLost, respondLost, respondLost)
		s.wantEnd(s.send(noteRequest("k")), "unknown unknowns_used")
	}, func(_ *testing.T, c *delivery.Config) {
		c.Claims = slowFourthClaim{claims.NewMemory(), 30 * time.Second}
	})
}
