package delivery_test

import (
	"context"
	"sync"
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
	var configs sync.Map
	restore := func(s *scenario) {
		cfg, _ := configs.Load(s.t)
		s.restoreEmptyLedger(policy, cfg.(*delivery.Config))
	}
	run := func(name string, before []response, end string, retry func(*scenario)) {
		runScenario(t, name, policy, func(s *scenario) {
			s.scriptResponses(before...)
			s.wantEnd(s.send(noteRequest("k")), end)
			restore(s)
			s.withLock(func() { s.calls, s.start = nil, time.Now() })
			retry(s)
		}, func(t *testing.T, c *delivery.Config) {
			c.SoleOwner = false
			configs.Store(t, c)
		})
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
	run("a redrive is blocked too", []response{down}, "suppressed gave_up, sent", func(s *scenario) {
		pause, req := s.pause(notifier.Pause{Type: "note", Why: "a test"}), noteRequest("k")
		req.ExpiresAt = time.Now().Add(2 * time.Second)
		id := s.send(req)
		s.wantEnd(id, "expired too_late, expired too_late")
		s.resume(pause.ID)
		_, err := s.engine.RedriveAll(s.t.Context(), newSelection(notifier.Filter{State: notifier.StateExpired}), notifier.Redrive{ExpiresAt: time.Now().Add(time.Hour)})
		if err != nil {
			s.t.Fatal(err)
		}
		s.wantEnd(id, "expired too_late, expired too_late, "+stopped)
		s.wantCalls("", 0)
	})
	run("a redrive after a resolution has its own tombstone", []response{respondLost}, "unknown reply_lost, suppressed gave_up", func(s *scenario) {
		resolveAndRedrive := func(responses ...response) notifier.ID {
			id := s.send(noteRequest("k"))
			s.wantEnd(id, stopped)
			s.scriptResponses(responses...)
			_, err := s.engine.ResolveAll(s.t.Context(), newSelection(notifier.Filter{}), notifier.Resolution{Force: true}, &notifier.Redrive{})
			if err != nil {
				s.t.Fatal(err)
			}
			return id
		}
		s.wantEnd(resolveAndRedrive(down), stopped+", suppressed gave_up, sent")
		restore(s)
		s.wantEnd(resolveAndRedrive(), stopped+", "+stopped)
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
