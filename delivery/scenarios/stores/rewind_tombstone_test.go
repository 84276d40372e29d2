package stores

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// readableClaims counts the tombstone lookups of a fake Redis. They hang while it is unavailable.
type readableClaims struct {
	deliverytest.SharedClaims
	lookups atomic.Int64
	// failing makes only the lookups fail.
	failing atomic.Bool
}

func (c *readableClaims) Tombstone(ctx context.Context, key string) (claims.Answer, error) {
	c.lookups.Add(1)
	if c.failing.Load() {
		return claims.Answer{}, deliverytest.ErrUnavailable
	}
	if _, err := c.CapsIfAvailable(); err != nil {
		<-ctx.Done()
		return claims.Answer{}, ctx.Err()
	}
	return c.Memory.Tombstone(ctx, key)
}

// rewindScenario is a scenario with a second engine, which shares its Redis and its providers but not its ledger.
// The second engine's sends stand for lost commits, or for a staging copy.
type rewindScenario struct {
	*deliverytest.Scenario
	other   *deliverytest.World
	redis   *readableClaims
	log     bytes.Buffer
	metrics *prometheus.Registry
}

func runRewindScenario(t *testing.T, name, policy string, test func(*rewindScenario)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			store := deliverytest.NewSharedStore()
			s := &rewindScenario{Scenario: &deliverytest.Scenario{Start: time.Now()},
				redis: &readableClaims{SharedClaims: deliverytest.SharedClaims{SharedStore: store}}}
			log := slog.New(slog.NewTextHandler(&s.log, nil))
			configure := func(c *delivery.Config, policies map[string]string) {
				policies["note"] = policy + "expires_after: 1h\ndata: {n: {required: true}}\n"
				policies["alert"] += "priority: high\n"
				c.Claims = s.redis
				c.RedisMonitor = store
				c.SoleOwner = false
				c.Log = log
				c.Kinds[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}
				c.Accounts = map[notifier.Channel]map[string]delivery.Account{
					notifier.ChannelAPNs:  {"shop": {Channel: s.Scenario, MaxInFlight: 1}},
					notifier.ChannelEmail: {"main": {Channel: s.Scenario}},
				}
			}
			s.metrics = prometheus.NewRegistry()
			s.World = deliverytest.NewWorld(t, configure, deliverytest.WithRegistry(s.metrics))
			s.other = deliverytest.NewWorld(t, configure)
			test(s)
		})
	})
}

// sendUnrecorded sends a request without a record in the scenario's ledger. It takes a second.
func (s *rewindScenario) sendUnrecorded(req notifier.Request, responses ...deliverytest.Response) {
	s.ScriptResponses(responses...)
	s.other.Accept(req)
	time.Sleep(time.Second)
	s.other.Stop()
}

func (s *rewindScenario) pauseForRewind() notifier.Pause {
	return s.Pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
}

const (
	claimFirstPush  = "order: claim_first\nchannels: [{channel: apns}]\n"
	claimFirstRoute = "order: claim_first\n" + deliverytest.PushThenEmail
)

func TestRewound_LateResume(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		order    string
		response deliverytest.Response
		want     string
	}{
		"claim_first sent":    {"claim_first", deliverytest.RespondOK, "sent"},
		"claim_first unknown": {"claim_first", deliverytest.RespondLost, "unknown worker_lost"},
		"send_first sent":     {"send_first", deliverytest.RespondOK, "sent"},
	} {
		policy := "order: " + tc.order + "\nchannels: [{channel: apns}]\nlease: 10s\ntombstone: 30s\n"
		runRewindScenario(t, name, policy, func(s *rewindScenario) {
			schedule := func(key string) notifier.ID {
				req := deliverytest.NewRequest("note", key)
				req.SendAt = time.Now().Add(5 * time.Second)
				return s.Submit(req)
			}
			lost := schedule("lost")
			unsent := schedule("unsent")
			s.sendUnrecorded(deliverytest.NewRequest("note", "lost"), tc.response)
			pause := s.pauseForRewind()
			time.Sleep(time.Minute)
			s.WantStates(lost, tc.want)
			s.WantStates(unsent, "pending paused")
			s.Resume(pause.ID)
			s.WantEnd(unsent, "sent")
			s.WantCalls("lost:shop unsent:shop", time.Minute+time.Second)
			if n := s.redis.lookups.Load(); n != 2 {
				s.T.Errorf("got %d lookups, want one for each delivery", n)
			}
		})
	}
}

func TestRewound_TombstoneLookup(t *testing.T) {
	t.Parallel()
	req := deliverytest.NewRequest("note", "k")
	runRewindScenario(t, "tombstone younger than the pause", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		time.Sleep(time.Second)
		s.sendUnrecorded(req)
		s.WantStates(s.Submit(req), "pending paused")
	})
	runRewindScenario(t, "tombstone between two active pauses", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		time.Sleep(time.Second)
		s.sendUnrecorded(req)
		s.Pause(notifier.Pause{Type: "note", Cause: notifier.PauseRewound})
		s.WantStates(s.Submit(req), "sent")
	})
	runRewindScenario(t, "operator's pause", claimFirstPush, func(s *rewindScenario) {
		pause := s.Pause(notifier.Pause{Type: "note"})
		id := s.Submit(req)
		s.WaitPaused(id)
		s.Resume(pause.ID)
		s.WantEnd(id, "sent")
		if n := s.redis.lookups.Load(); n != 0 {
			s.T.Errorf("got %d lookups without a rewind, want none", n)
		}
	})
	runRewindScenario(t, "failed lookups", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.redis.failing.Store(true)
		id := s.Submit(req)
		if slices.Contains(s.ListDegraded(), "redis") {
			s.T.Error("a failed lookup marked Redis as unavailable")
		}
		time.Sleep(45 * time.Second)
		s.WantStates(id, "pending paused")
		s.redis.failing.Store(false)
		time.Sleep(30 * time.Second)
		s.WantStates(id, "sent")
		s.WantCalls("k:shop", 0)
		s.Stop()
		warnings := strings.Count(s.log.String(), "failed to read the tombstone")
		if n := s.redis.lookups.Load(); n != 3 || warnings != 1 {
			s.T.Errorf("got %d lookups and %d warnings, want 3 and 1", n, warnings)
		}
	})
	runRewindScenario(t, "hanging lookups on an account with one slot", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		s.redis.WithLock(func() { s.redis.Away = true })
		time.Sleep(2 * time.Second)
		for i := range 10 {
			s.Submit(deliverytest.NewRequest("note", deliverytest.NumberedKey(i)))
		}
		s.WantSent("alert", "code")
		s.WantCalls("code:shop", 2*time.Second)
	})
}

func TestRewound_Route(t *testing.T) {
	t.Parallel()
	req := deliverytest.NoteRequest("k")
	runRewindScenario(t, "first hop was sent", claimFirstRoute, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.WantEnd(s.Submit(req), "sent, suppressed gave_up")
		s.WantCalls("k:shop", 0)
	})
	runRewindScenario(t, "fallback was sent", claimFirstRoute, func(s *rewindScenario) {
		s.sendUnrecorded(req, deliverytest.RespondBadContent)
		s.pauseForRewind()
		s.WantStates(s.Submit(req), "pending paused, pending next_channel")
		s.WantCalls("k:shop k:main", 0)
	})
	// A rejected hop keeps its permit's claim for the whole tombstone period.
	runRewindScenario(t, "give_up_after ends the wait for a lost permit's claim", claimFirstRoute+"tombstone: 24h\n", func(s *rewindScenario) {
		s.sendUnrecorded(req, deliverytest.RespondBadContent, deliverytest.RespondRetryAfter(time.Minute))
		pause := s.pauseForRewind()
		id := s.Submit(req)
		s.Resume(pause.ID)
		s.WantEnd(id, "suppressed gave_up, sent")
		s.WantCalls("k:shop k:main k:main", 11*time.Second)
	})
}

func TestRewound_LookupIsRetriedWithinTombstonePeriod(t *testing.T) {
	t.Parallel()
	req := deliverytest.NewRequest("note", "k")
	runRewindScenario(t, "Redis returns after 13 of 15 minutes", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.redis.failing.Store(true)
		id := s.Submit(req)
		time.Sleep(13*time.Minute + 10*time.Second)
		s.redis.failing.Store(false)
		time.Sleep(65 * time.Second)
		s.WantStates(id, "sent")
	})
}

func TestRewound_LookupCountsPreventedDuplicate(t *testing.T) {
	t.Parallel()
	req := deliverytest.NewRequest("note", "k")
	runRewindScenario(t, "sent tombstone", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.WantEnd(s.Submit(req), "sent")
		if got := sumCounter(s.T, s.metrics, "notifier_repeats_total"); got != 1 {
			s.T.Errorf("got %v prevented duplicates, want 1", got)
		}
	})
}
