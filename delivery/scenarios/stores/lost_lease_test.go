package stores

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// These tests cover attempts whose lease or claim goes to another worker while they run.

const sendFirstPush = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\n"

// expireLeases recovers every lease, as another node does after a stall.
func expireLeases(s *deliverytest.Scenario) {
	s.T.Helper()
	if _, err := s.Ledger.Sweep(s.T.Context(), 10, true); err != nil {
		s.T.Fatal(err)
	}
}

func TestLostLease_KeepsLateRejection(t *testing.T) {
	t.Parallel()
	deliverytest.RunScenario(t, "transient rejection", sendFirstPush, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondTransient.After(3 * time.Second))
		id := s.Submit(deliverytest.NewRequest("note", "k"))
		expireLeases(s)
		s.WantEnd(id, "sent")
		isLateRejection := func(a notifier.AttemptView) bool { return a.Late && a.Reason == notifier.ReasonRefused }
		if attempts := s.ReadStored(id).Attempts; !slices.ContainsFunc(attempts, isLateRejection) {
			s.T.Errorf("got the attempts %+v, want the late rejection among them", attempts)
		}
	})
}

// After an unknown outcome, a tombstone adds an attempt only if the ledger cannot have recorded its writer.
func TestTombstone_AfterUnknownOutcome(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		fence int64
		want  []notifier.Reason
	}{
		"fence of the recorded attempt": {1, []notifier.Reason{notifier.ReasonReplyLost}},
		"fence of the current lease":    {2, []notifier.Reason{notifier.ReasonReplyLost, notifier.ReasonLedgerRewound}},
		"later fence":                   {3, []notifier.Reason{notifier.ReasonReplyLost, notifier.ReasonLedgerRewound}},
	} {
		var tombstones *claims.Memory
		deliverytest.RunScenario(t, name, sendFirstPush, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondLost)
			id := s.Submit(deliverytest.NewRequest("note", "k"))
			writer := claims.Claim{Key: deliverytest.EffectKey("k"), Fence: tc.fence, Owner: "other"}
			if err := tombstones.WriteTombstone(s.T.Context(), writer, notifier.OutcomeSent.String(), time.Hour); err != nil {
				s.T.Fatal(err)
			}
			s.WantEnd(id, "sent")
			s.WantCalls("k:shop", 0)
			var got []notifier.Reason
			for _, a := range s.ReadStored(id).Attempts {
				got = append(got, a.Reason)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				s.T.Errorf("reasons of the attempts (-want +got):\n%s", diff)
			}
		}, func(_ *testing.T, c *delivery.Config) {
			tombstones = claims.NewMemory()
			c.Claims = tombstones
			c.SoleOwner = false
		})
	}
}

// Another worker's tombstone appears while the permit is being written. The delivery must take its outcome, although a
// permit cannot be renewed to confirm the lease.
func TestClaimFirst_TombstoneAppearsDuringPermit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		w := deliverytest.NewWorld(t, s.InstallInto)
		w.Ledger.SetFaults(func() error {
			writer := claims.Claim{Key: deliverytest.EffectKey("a"), Fence: 7, Owner: "other"}
			return s.Claims.WriteTombstone(t.Context(), writer, notifier.OutcomeSent.String(), time.Hour)
		}, nil)
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "a")).ID)
		if diff := cmp.Diff(deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 0}, w.SummarizeEnd(d)); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
	})
}

// If the outcome cannot be written, the tombstone is the only record of the send, so it must outlast a short period.
func TestSendFirst_UnwrittenOutcomeExtendsTombstone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := deliverytest.NewFlakyStore()
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"tombstone: 20s\n"), s.InstallInto)
		w.Ledger.SetFaults(nil, func() error { return deliverytest.ErrUnavailable })
		id := w.Accept(deliverytest.NewRequest("alert", "a")).ID
		time.Sleep(time.Minute)
		ans, err := s.Claims.Acquire(t.Context(), claims.Claim{Key: deliverytest.EffectKey("a"), Fence: 9, Owner: "other"}, time.Second)
		if err != nil || ans.Status != claims.StatusDone {
			t.Errorf("another node's attempt got %+v, %v; want the tombstone", ans, err)
		}
		w.Ledger.SetFaults(nil, nil)
		if d := w.WaitEnded(id); d.State != notifier.StateSent || w.Provider.RequestCount() != 1 {
			t.Errorf("got %+v, want one send", w.SummarizeEnd(d))
		}
	})
}
