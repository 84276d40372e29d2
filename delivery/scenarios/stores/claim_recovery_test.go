package stores

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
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
		deliverytest.RunScenario(t, order, "channels: [{channel: apns}]\nexpires_after: 10m\norder: "+order, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondRetryAfter(30 * time.Second))
			id := s.Submit(deliverytest.NewRequest("note", "k"))
			s.WantEnd(id, "sent")
			if attempts := s.ReadStored(id).Attempts; len(attempts) != 2 {
				s.T.Errorf("got the attempts %+v, want the unsent one and its retry", attempts)
			}
		}, func(_ *testing.T, c *delivery.Config) {
			c.Claims, c.SoleOwner = &lostRelease{Memory: claims.NewMemory()}, false
		})
	}
}

// restoreEmptyLedger replaces the scenario's engine with one that has the same claims and
// providers, but an empty ledger.
func restoreEmptyLedger(s *deliverytest.Scenario, policy string, from *delivery.Config) {
	s.Stop()
	s.World = deliverytest.NewWorld(s.T, deliverytest.WithPolicy("note", policy+"\ndata: {n: {required: true}}\n"),
		func(c *delivery.Config, _ map[string]string) {
			c.Kinds, c.Accounts, c.Claims, c.SoleOwner = from.Kinds, from.Accounts, from.Claims, false
		})
}

// The ledger loses a routed notification, and the client retries it.
func TestRouteTombstone(t *testing.T) {
	t.Parallel()
	const (
		policy  = "order: claim_first\nexpires_after: 1h\n" + deliverytest.PushThenEmail
		stopped = "unknown worker_lost, suppressed gave_up"
	)
	down := deliverytest.RespondRetryAfter(time.Minute)
	var configs sync.Map
	restore := func(s *deliverytest.Scenario) {
		cfg, _ := configs.Load(s.T)
		restoreEmptyLedger(s, policy, cfg.(*delivery.Config))
	}
	run := func(name string, before []deliverytest.Response, end string, retry func(*deliverytest.Scenario)) {
		deliverytest.RunScenario(t, name, policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(before...)
			s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), end)
			restore(s)
			s.WithLock(func() { s.Calls, s.Start = nil, time.Now() })
			retry(s)
		}, func(t *testing.T, c *delivery.Config) {
			c.SoleOwner = false
			configs.Store(t, c)
		})
	}
	wantStopped := func(s *deliverytest.Scenario) {
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), stopped)
		s.WantCalls("", 0)
	}
	run("another hop was sent", []deliverytest.Response{down}, "suppressed gave_up, sent", wantStopped)
	run("another hop is unknown", []deliverytest.Response{down, deliverytest.RespondLost}, "suppressed gave_up, unknown reply_lost", wantStopped)
	run("another hop was refused", []deliverytest.Response{down, deliverytest.RespondRefused}, "suppressed gave_up, rejected refused", wantStopped)
	run("another hop's permit expired", []deliverytest.Response{down, down.After(4 * time.Minute)}, "suppressed gave_up, unknown worker_lost", wantStopped)
	run("another hop had no effect", []deliverytest.Response{down, deliverytest.RespondBadContent},
		"suppressed gave_up, rejected bad_content", func(s *deliverytest.Scenario) {
			s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent, suppressed gave_up")
		})
	run("the same hop is not blocked", nil, "sent, suppressed gave_up", func(s *deliverytest.Scenario) {
		req := deliverytest.NoteRequest("k")
		req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: "another-phone"})
		s.WantEnd(s.Submit(req), "sent, sent, suppressed gave_up")
		s.WantCalls("k:shop", 0)
	})
	run("a redrive is blocked too", []deliverytest.Response{down}, "suppressed gave_up, sent", func(s *deliverytest.Scenario) {
		pause, req := s.Pause(notifier.Pause{Type: "note", Why: "a test"}), deliverytest.NoteRequest("k")
		req.ExpiresAt = time.Now().Add(2 * time.Second)
		id := s.Submit(req)
		s.WantEnd(id, "expired too_late, expired too_late")
		s.Resume(pause.ID)
		_, err := s.Engine.RedriveAll(s.T.Context(), deliverytest.NewSelection(notifier.Filter{State: notifier.StateExpired}),
			notifier.Redrive{ExpiresAt: time.Now().Add(time.Hour)})
		if err != nil {
			s.T.Fatal(err)
		}
		s.WantEnd(id, "expired too_late, expired too_late, "+stopped)
		s.WantCalls("", 0)
	})
	run("a redrive after a resolution has its own tombstone", []deliverytest.Response{deliverytest.RespondLost},
		"unknown reply_lost, suppressed gave_up", func(s *deliverytest.Scenario) {
			resolveAndRedrive := func(responses ...deliverytest.Response) notifier.ID {
				id := s.Submit(deliverytest.NoteRequest("k"))
				s.WantEnd(id, stopped)
				s.ScriptResponses(responses...)
				_, err := s.Engine.ResolveAll(s.T.Context(), deliverytest.NewSelection(notifier.Filter{}),
					notifier.Resolution{Force: true}, &notifier.Redrive{})
				if err != nil {
					s.T.Fatal(err)
				}
				return id
			}
			s.WantEnd(resolveAndRedrive(down), stopped+", suppressed gave_up, sent")
			restore(s)
			s.WantEnd(resolveAndRedrive(), stopped+", "+stopped)
		})
	run("a redrive is not blocked", []deliverytest.Response{down}, "suppressed gave_up, sent", func(s *deliverytest.Scenario) {
		id := s.Submit(deliverytest.NoteRequest("k"))
		s.WantEnd(id, stopped)
		first := notifier.DeliveryID{Notification: id}
		if _, _, err := s.Engine.Resolve(s.T.Context(), "default", notifier.Resolution{ID: first, By: "ann", Why: "a test", Force: true}); err != nil {
			s.T.Fatal(err)
		}
		if err := s.RedriveFirst(id); err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(time.Second)
		s.WantCalls("k:shop", 0)
	})
}
