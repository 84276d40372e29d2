package delivery_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
)

// These tests cover attempts whose lease or claim goes to another worker while they run.

const sendFirstPush = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\n"

// expireLeases recovers every lease, as another node does after a stall.
func (s *scenario) expireLeases() {
	s.t.Helper()
	if _, err := s.ledger.Sweep(s.t.Context(), 10, true); err != nil {
		s.t.Fatal(err)
	}
}

func TestLostLease_KeepsLateRejection(t *testing.T) {
	t.Parallel()
	runScenario(t, "transient rejection", sendFirstPush, func(s *scenario) {
		s.scriptResponses(respondTransient.after(3 * time.Second))
		id := s.send(newRequest("note", "k"))
		s.expireLeases()
		s.wantEnd(id, "sent")
		isLateRejection := func(a notifier.AttemptView) bool { return a.Late && a.Reason == notifier.ReasonRefused }
		if attempts := s.readStored(id).Attempts; !slices.ContainsFunc(attempts, isLateRejection) {
			s.t.Errorf("got the attempts %+v, want the late rejection among them", attempts)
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
		runScenario(t, name, sendFirstPush, func(s *scenario) {
			s.scriptResponses(respondLost)
			id := s.send(newRequest("note", "k"))
			writer := claims.Claim{Key: effectKey("k"), Fence: tc.fence, Owner: "other"}
			if err := tombstones.WriteTombstone(s.t.Context(), writer, notifier.OutcomeSent.String(), time.Hour); err != nil {
				s.t.Fatal(err)
			}
			s.wantEnd(id, "sent")
			s.wantCalls("k:shop", 0)
			var got []notifier.Reason
			for _, a := range s.readStored(id).Attempts {
				got = append(got, a.Reason)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				s.t.Errorf("reasons of the attempts (-want +got):\n%s", diff)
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
		s := newStore()
		w := newWorld(t, s.installInto)
		w.ledger.setFaults(func() error {
			writer := claims.Claim{Key: effectKey("a"), Fence: 7, Owner: "other"}
			return s.claims.WriteTombstone(t.Context(), writer, notifier.OutcomeSent.String(), time.Hour)
		}, nil)
		d := w.waitEnded(w.accept(newRequest("nudge", "a")).ID)
		if diff := cmp.Diff(endSummary{notifier.StateSent, "", 1, 0}, w.summarizeEnd(d)); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
	})
}

// If the outcome cannot be written, the tombstone is the only record of the send, so it must outlast a short period.
func TestSendFirst_UnwrittenOutcomeExtendsTombstone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"tombstone: 20s\n"), s.installInto)
		w.ledger.setFaults(nil, func() error { return errAway })
		id := w.accept(newRequest("alert", "a")).ID
		time.Sleep(time.Minute)
		ans, err := s.claims.Acquire(t.Context(), claims.Claim{Key: effectKey("a"), Fence: 9, Owner: "other"}, time.Second)
		if err != nil || ans.Status != claims.StatusDone {
			t.Errorf("another node's attempt got %+v, %v; want the tombstone", ans, err)
		}
		w.ledger.setFaults(nil, nil)
		if d := w.waitEnded(id); d.State != notifier.StateSent || w.provider.requestCount() != 1 {
			t.Errorf("got %+v, want one send", w.summarizeEnd(d))
		}
	})
}
