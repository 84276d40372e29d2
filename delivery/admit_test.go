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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func versionedRequest(key string, version int64) notifier.Request {
	req := deliverytest.NewRequest("note", key)
	req.Entity, req.Version = "order-1", version
	return req
}

// failFirstAdmit is a ledger whose first AdmitAll call fails.
type failFirstAdmit struct {
	*deliverytest.FaultyLedger
	failed atomic.Bool
}

func (l *failFirstAdmit) AdmitAll(ctx context.Context, all []*notifier.Delivery) ([]notifier.Reason, error) {
	if !l.failed.Swap(true) {
		return nil, errors.New("connection reset")
	}
	return l.FaultyLedger.AdmitAll(ctx, all)
}

func TestEntityVersions(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		// With max_attempts 1, the delivery would fail if waiting for another version counted as an attempt.
		policy := "channels: [{channel: apns}]\nexpires_after: 1h\nretry: {max_attempts: 1, max_unknown: 1}\norder: " + order
		deliverytest.RunScenario(t, order+"/lower and equal versions are stale", policy, func(s *deliverytest.Scenario) {
			s.WantEnd(s.Submit(versionedRequest("v2", 2)), "sent")
			s.WantEnd(s.Submit(versionedRequest("v1", 1)), "suppressed stale")
			s.WantEnd(s.Submit(versionedRequest("again", 2)), "suppressed stale")
			s.WantCalls("v2:shop", 0)
		})
		deliverytest.RunScenario(t, order+"/waits for the call in flight", policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondRetryAfter(3 * time.Second).After(5 * time.Second))
			older, newer := s.Submit(versionedRequest("v1", 1)), s.Submit(versionedRequest("v2", 2))
			s.WantStates(newer, "pending entity_busy")
			s.WantEnd(newer, "sent")
			s.WantEnd(older, "suppressed stale")
			s.WantCalls("v1:shop v2:shop", 5*time.Second)
		})
		deliverytest.RunScenario(t, order+"/a superseded redrive is stale", policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondBadContent)
			older := s.Submit(versionedRequest("v1", 1))
			s.WantEnd(s.Submit(versionedRequest("v2", 2)), "sent")
			if err := s.RedriveFirst(older); err != nil {
				s.T.Fatal(err)
			}
			s.WantEnd(older, "rejected bad_content, suppressed stale")
			s.WantCalls("v1:shop v2:shop", 0)
		})
		deliverytest.RunScenario(t, order+"/a failed admission is retried", policy, func(s *deliverytest.Scenario) {
			s.WantEnd(s.Submit(versionedRequest("v1", 1)), "sent")
			s.WantCalls("v1:shop", time.Second)
		}, func(_ *testing.T, c *delivery.Config) {
			c.Ledger = enginestore.NewHandle(&failFirstAdmit{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
	}
}

// A claim_first permit outlasts its lease, but the entity's next version waits only until the lease expires.
func TestEntityVersions_PermitOutlastsLease(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nlease: 4s\nchannels: [{channel: apns, send_timeout: 10m}]\nexpires_after: 1h"
	deliverytest.RunScenario(t, "a request that hangs", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK.After(time.Minute))
		older, newer := s.Submit(versionedRequest("v1", 1)), s.Submit(versionedRequest("v2", 2))
		s.WantEnd(newer, "sent")
		s.WantEnd(older, "sent")
		s.WantCalls("v1:shop v2:shop", 4*time.Second)
	})
	deliverytest.RunScenario(t, "a stalled request never follows its successor", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK.ConnectingFor(time.Minute))
		older, newer := s.Submit(versionedRequest("v1", 1)), s.Submit(versionedRequest("v2", 2))
		s.WantEnd(newer, "sent")
		s.WantEnd(older, "suppressed stale")
		s.WantCalls("v2:shop", 4*time.Second)
	})
	deliverytest.RunScenario(t, "a stalled request without a successor is retried", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK.ConnectingFor(time.Minute))
		s.WantEnd(s.Submit(versionedRequest("v1", 1)), "sent")
		s.WantCalls("v1:shop", time.Minute)
	})
}
