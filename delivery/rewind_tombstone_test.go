package delivery_test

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
)

// readableClaims counts the tombstone lookups of a fake Redis. They hang while it is unavailable.
type readableClaims struct {
	sharedClaims
	lookups atomic.Int64
	// failing makes only the lookups fail.
	failing atomic.Bool
}

func (c *readableClaims) Tombstone(ctx context.Context, key string) (claims.Answer, error) {
	c.lookups.Add(1)
	if c.failing.Load() {
		return claims.Answer{}, errAway
	}
	if _, err := c.capsIfAvailable(); err != nil {
		<-ctx.Done()
		return claims.Answer{}, ctx.Err()
	}
	return c.Memory.Tombstone(ctx, key)
}

// rewindScenario is a scenario with a second engine, which shares its Redis and its providers but not its ledger.
// The second engine's sends stand for lost commits, or for a staging copy.
type rewindScenario struct {
	*scenario
	other   *world
	redis   *readableClaims
	log     bytes.Buffer
	metrics *prometheus.Registry
}

func runRewindScenario(t *testing.T, name, policy string, test func(*rewindScenario)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			store := newSharedStore()
			s := &rewindScenario{scenario: &scenario{start: time.Now()}, redis: &readableClaims{sharedClaims: sharedClaims{store}}}
			log := slog.New(slog.NewTextHandler(&s.log, nil))
			configure := func(c *delivery.Config, policies map[string]string) {
				policies["note"] = policy + "expires_after: 1h\ndata: {n: {required: true}}\n"
				policies["alert"] += "priority: high\n"
				c.Claims = s.redis
				c.RedisMonitor = store
				c.SoleOwner = false
				c.Log = log
				c.Kinds[notifier.ChannelEmail] = fakeKind{notifier.ChannelEmail}
				c.Accounts = map[notifier.Channel]map[string]delivery.Account{
					notifier.ChannelAPNs:  {"shop": {Channel: s.scenario, MaxInFlight: 1}},
					notifier.ChannelEmail: {"main": {Channel: s.scenario}},
				}
			}
			s.metrics = prometheus.NewRegistry()
			s.world = newWorld(t, configure, withRegistry(s.metrics))
			s.other = newWorld(t, configure)
			test(s)
		})
	})
}

// sendUnrecorded sends a request without a record in the scenario's ledger. It takes a second.
func (s *rewindScenario) sendUnrecorded(req notifier.Request, responses ...response) {
	s.scriptResponses(responses...)
	s.other.accept(req)
	time.Sleep(time.Second)
	s.other.stop()
}

func (s *rewindScenario) pauseForRewind() notifier.Pause {
	return s.pause(notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
}

const (
	claimFirstPush  = "order: claim_first\nchannels: [{channel: apns}]\n"
	claimFirstRoute = "order: claim_first\n" + pushThenEmail
)

func TestRewound_LateResume(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		order    string
		response response
		want     string
	}{
		"claim_first sent":    {"claim_first", respondOK, "sent"},
		"claim_first unknown": {"claim_first", respondLost, "unknown worker_lost"},
		"send_first sent":     {"send_first", respondOK, "sent"},
	} {
		policy := "order: " + tc.order + "\nchannels: [{channel: apns}]\nlease: 10s\ntombstone: 30s\n"
		runRewindScenario(t, name, policy, func(s *rewindScenario) {
			schedule := func(key string) notifier.ID {
				req := newRequest("note", key)
				req.SendAt = time.Now().Add(5 * time.Second)
				return s.send(req)
			}
			lost := schedule("lost")
			unsent := schedule("unsent")
			s.sendUnrecorded(newRequest("note", "lost"), tc.response)
			pause := s.pauseForRewind()
			time.Sleep(time.Minute)
			s.wantStates(lost, tc.want)
			s.wantStates(unsent, "pending paused")
			s.resume(pause.ID)
			s.wantEnd(unsent, "sent")
			s.wantCalls("lost:shop unsent:shop", time.Minute+time.Second)
			if n := s.redis.lookups.Load(); n != 2 {
				s.t.Errorf("got %d lookups, want one for each delivery", n)
			}
		})
	}
}

func TestRewound_TombstoneLookup(t *testing.T) {
	t.Parallel()
	req := newRequest("note", "k")
	runRewindScenario(t, "tombstone younger than the pause", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		time.Sleep(time.Second)
		s.sendUnrecorded(req)
		s.wantStates(s.send(req), "pending paused")
	})
	runRewindScenario(t, "tombstone between two active pauses", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		time.Sleep(time.Second)
		s.sendUnrecorded(req)
		s.pause(notifier.Pause{Type: "note", Cause: notifier.PauseRewound})
		s.wantStates(s.send(req), "sent")
	})
	runRewindScenario(t, "operator's pause", claimFirstPush, func(s *rewindScenario) {
		pause := s.pause(notifier.Pause{Type: "note"})
		id := s.send(req)
		s.waitPaused(id)
		s.resume(pause.ID)
		s.wantEnd(id, "sent")
		if n := s.redis.lookups.Load(); n != 0 {
			s.t.Errorf("got %d lookups without a rewind, want none", n)
		}
	})
	runRewindScenario(t, "failed lookups", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.redis.failing.Store(true)
		id := s.send(req)
		if slices.Contains(s.listDegraded(), "redis") {
			s.t.Error("a failed lookup marked Redis as unavailable")
		}
		time.Sleep(45 * time.Second)
		s.wantStates(id, "pending paused")
		s.redis.failing.Store(false)
		time.Sleep(30 * time.Second)
		s.wantStates(id, "sent")
		s.wantCalls("k:shop", 0)
		s.stop()
		warnings := strings.Count(s.log.String(), "failed to read the tombstone")
		if n := s.redis.lookups.Load(); n != 3 || warnings != 1 {
			s.t.Errorf("got %d lookups and %d warnings, want 3 and 1", n, warnings)
		}
	})
	runRewindScenario(t, "hanging lookups on an account with one slot", claimFirstPush, func(s *rewindScenario) {
		s.pauseForRewind()
		s.redis.withLock(func() { s.redis.away = true })
		time.Sleep(2 * time.Second)
		for i := range 10 {
			s.send(newRequest("note", numberedKey(i)))
		}
		s.wantSent("alert", "code")
		s.wantCalls("code:shop", 2*time.Second)
	})
}

func TestRewound_Route(t *testing.T) {
	t.Parallel()
	req := noteRequest("k")
	runRewindScenario(t, "first hop was sent", claimFirstRoute, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.wantEnd(s.send(req), "sent, suppressed gave_up")
		s.wantCalls("k:shop", 0)
	})
	runRewindScenario(t, "fallback was sent", claimFirstRoute, func(s *rewindScenario) {
		s.sendUnrecorded(req, respondBadContent)
		s.pauseForRewind()
		s.wantStates(s.send(req), "pending paused, pending next_channel")
		s.wantCalls("k:shop k:main", 0)
	})
	// A rejected hop keeps its permit's claim for the whole tombstone period.
	runRewindScenario(t, "give_up_after ends the wait for a lost permit's claim", claimFirstRoute+"tombstone: 24h\n", func(s *rewindScenario) {
		s.sendUnrecorded(req, respondBadContent, respondRetryAfter(time.Minute))
		pause := s.pauseForRewind()
		id := s.send(req)
		s.resume(pause.ID)
		s.wantEnd(id, "suppressed gave_up, sent")
		s.wantCalls("k:shop k:main k:main", 11*time.Second)
	})
}

func TestRewound_LookupIsRetriedWithinTombstonePeriod(t *testing.T) {
	t.Parallel()
	req := newRequest("note", "k")
	runRewindScenario(t, "Redis returns after 13 of 15 minutes", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.redis.failing.Store(true)
		id := s.send(req)
		time.Sleep(13*time.Minute + 10*time.Second)
		s.redis.failing.Store(false)
		time.Sleep(65 * time.Second)
		s.wantStates(id, "sent")
	})
}

func TestRewound_LookupCountsPreventedDuplicate(t *testing.T) {
	t.Parallel()
	req := newRequest("note", "k")
	runRewindScenario(t, "sent tombstone", claimFirstPush, func(s *rewindScenario) {
		s.sendUnrecorded(req)
		s.pauseForRewind()
		s.wantEnd(s.send(req), "sent")
		if got := sumCounter(s.t, s.metrics, "notifier_repeats_total"); got != 1 {
			s.t.Errorf("got %v prevented duplicates, want 1", got)
		}
	})
}
