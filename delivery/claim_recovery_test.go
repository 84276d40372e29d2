package delivery_test

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
)

// lostRelease silently drops the first release, as if the process had died before sending it.
type lostRelease struct {
	*claims.Memory
	dropped bool
}

func (l *lostRelease) Release(ctx context.Context, c claims.Claim) error {
	if !l.dropped {
		l.dropped = true
		return nil
	}
	return l.Memory.Release(ctx, c)
}

func TestClaim_RetryReleasesUnsentHolder(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		runScenario(t, order, "channels: [{channel: apns}]\nexpires_after: 10m\norder: "+order, func(s *scenario) {
			s.scriptResponses(respondRetryAfter(30 * time.Second))
			id := s.send(newRequest("note", "k"))
			s.wantEnd(id, "sent")
			if attempts := s.readStored(id).Attempts; len(attempts) != 2 {
				s.t.Errorf("got the attempts %+v, want the unsent one and its retry", attempts)
			}
		}, func(_ *testing.T, c *delivery.Config) {
			c.Claims, c.SoleOwner = &lostRelease{Memory: claims.NewMemory()}, false
		})
	}
}

// restoreEmptyLedger replaces the scenario's engine with one that has the same claims and
// providers, but an empty ledger.
func (s *scenario) restoreEmptyLedger(policy string, from *delivery.Config) {
	s.stop()
	s.world = newWorld(s.t, withPolicy("note", policy+"\ndata: {n: {required: true}}\n"), func(c *delivery.Config, _ map[string]string) {
		c.Kinds, c.Accounts, c.Claims, c.SoleOwner = from.Kinds, from.Accounts, from.Claims, false
	})
}

// The ledger loses a routed notification, and the client retries it.
func TestRouteTombstone(t *testing.T) {
	t.Parallel()
	const (
		policy  = "order: claim_first\nexpires_after: 1h\n" + pushThenEmail
		stopped = "unknown worker_lost, suppressed gave_up"
	)
	down := respondRetryAfter(time.Minute)
	run := func(name string, before []response, end string, retry func(*scenario)) {
		var cfg *delivery.Config
		runScenario(t, name, policy, func(s *scenario) {
			s.scriptResponses(before...)
			s.wantEnd(s.send(noteRequest("k")), end)
			s.restoreEmptyLedger(policy, cfg)
			s.withLock(func() { s.calls, s.start = nil, time.Now() })
			retry(s)
		}, func(_ *testing.T, c *delivery.Config) { cfg, c.SoleOwner = c, false })
	}
	wantStopped := func(s *scenario) {
		s.wantEnd(s.send(noteRequest("k")), stopped)
		s.wantCalls("", 0)
	}
	run("another hop was sent", []response{down}, "suppressed gave_up, sent", wantStopped)
	run("another hop is unknown", []response{down, respondLost}, "suppressed gave_up, unknown reply_lost", wantStopped)
	run("another hop was refused", []response{down, respondRefused}, "suppressed gave_up, rejected refused", wantStopped)
	run("another hop's permit expired", []response{down, down.after(4 * time.Minute)}, "suppressed gave_up, unknown worker_lost", wantStopped)
	run("another hop had no effect", []response{down, respondBadContent}, "suppressed gave_up, rejected bad_content", func(s *scenario) {
		s.wantEnd(s.send(noteRequest("k")), "sent, suppressed gave_up")
	})
	run("the same hop is not blocked", nil, "sent, suppressed gave_up", func(s *scenario) {
		req := noteRequest("k")
		req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: "another-phone"})
		s.wantEnd(s.send(req), "sent, sent, suppressed gave_up")
		s.wantCalls("k:shop", 0)
	})
	run("a redrive is not blocked", []response{down}, "suppressed gave_up, sent", func(s *scenario) {
		id := s.send(noteRequest("k"))
		s.wantEnd(id, stopped)
		first := notifier.DeliveryID{Notification: id}
		if _, _, err := s.engine.Resolve(s.t.Context(), "default", notifier.Resolution{ID: first, By: "ann", Why: "a test", Force: true}); err != nil {
			s.t.Fatal(err)
		}
		if err := s.redriveFirst(id); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(time.Second)
		s.wantCalls("k:shop", 0)
	})
}
