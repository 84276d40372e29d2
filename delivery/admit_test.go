package delivery_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

func versionedRequest(key string, version int64) notifier.Request {
	req := newRequest("note", key)
	req.Entity, req.Version = "order-1", version
	return req
}

// failFirstAdmit is a ledger whose first AdmitAll call fails.
type failFirstAdmit struct {
	*faultyLedger
	failed atomic.Bool
}

func (l *failFirstAdmit) AdmitAll(ctx context.Context, all []*notifier.Delivery) ([]notifier.Reason, error) {
	if !l.failed.Swap(true) {
		return nil, errors.New("connection reset")
	}
	return l.faultyLedger.AdmitAll(ctx, all)
}

func TestEntityVersions(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		// With max_attempts 1, the delivery would fail if waiting for another version counted as an attempt.
		policy := "channels: [{channel: apns}]\nexpires_after: 1h\nretry: {max_attempts: 1, max_unknown: 1}\norder: " + order
		runScenario(t, order+"/lower and equal versions are stale", policy, func(s *scenario) {
			s.wantEnd(s.send(versionedRequest("v2", 2)), "sent")
			s.wantEnd(s.send(versionedRequest("v1", 1)), "suppressed stale")
			s.wantEnd(s.send(versionedRequest("again", 2)), "suppressed stale")
			s.wantCalls("v2:shop", 0)
		})
		runScenario(t, order+"/waits for the call in flight", policy, func(s *scenario) {
			s.scriptResponses(respondRetryAfter(3 * time.Second).after(5 * time.Second))
			older, newer := s.send(versionedRequest("v1", 1)), s.send(versionedRequest("v2", 2))
			s.wantStates(newer, "pending entity_busy")
			s.wantEnd(newer, "sent")
			s.wantEnd(older, "suppressed stale")
			s.wantCalls("v1:shop v2:shop", 5*time.Second)
		})
		runScenario(t, order+"/a superseded redrive is stale", policy, func(s *scenario) {
			s.scriptResponses(respondBadContent)
			older := s.send(versionedRequest("v1", 1))
			s.wantEnd(s.send(versionedRequest("v2", 2)), "sent")
			if err := s.redriveFirst(older); err != nil {
				s.t.Fatal(err)
			}
			s.wantEnd(older, "rejected bad_content, suppressed stale")
			s.wantCalls("v1:shop v2:shop", 0)
		})
		runScenario(t, order+"/a failed admission is retried", policy, func(s *scenario) {
			s.wantEnd(s.send(versionedRequest("v1", 1)), "sent")
			s.wantCalls("v1:shop", time.Second)
		}, func(_ *testing.T, c *delivery.Config) {
			c.Ledger = enginestore.NewHandle(&failFirstAdmit{faultyLedger: c.Ledger.Database().(*faultyLedger)})
		})
	}
}

// A claim_first permit outlasts its lease, but the entity's next version waits only until the lease expires.
func TestEntityVersions_PermitOutlastsLease(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nlease: 4s\nchannels: [{channel: apns, send_timeout: 10m}]\nexpires_after: 1h"
	runScenario(t, "a request that hangs", policy, func(s *scenario) {
		s.scriptResponses(respondOK.after(time.Minute))
		older, newer := s.send(versionedRequest("v1", 1)), s.send(versionedRequest("v2", 2))
		s.wantEnd(newer, "sent")
		s.wantEnd(older, "sent")
		s.wantCalls("v1:shop v2:shop", 4*time.Second)
	})
	runScenario(t, "a stalled request never follows its successor", policy, func(s *scenario) {
		s.scriptResponses(respondOK.connectingFor(time.Minute))
		older, newer := s.send(versionedRequest("v1", 1)), s.send(versionedRequest("v2", 2))
		s.wantEnd(newer, "sent")
		s.wantEnd(older, "suppressed stale")
		s.wantCalls("v2:shop", 4*time.Second)
	})
	runScenario(t, "a stalled request without a successor is retried", policy, func(s *scenario) {
		s.scriptResponses(respondOK.connectingFor(time.Minute))
		s.wantEnd(s.send(versionedRequest("v1", 1)), "sent")
		s.wantCalls("v1:shop", time.Minute)
	})
}
