package operators

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// The dashboard's counts agree with reconciliation after any mix of outcomes, early and late
// receipts, resolutions and redrives.
func TestTallies_MatchReconciliation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const dies = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\nretry: {max_attempts: 1, max_unknown: 2}\n"
		capped := deliverytest.DefaultPolicies["alert"] + "caps: [{name: one, per: [recipient, n], limit: 1, window: 1h}]\n" // a retry is capped
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("dies", dies), deliverytest.WithPolicy("capped", capped), deliverytest.WithReceipts)
		random := rand.New(rand.NewPCG(1, 2))
		receiptStates := []notifier.State{notifier.StateSent, notifier.StateDelivered, notifier.StateRejected}
		w.Provider.Answer = func(_ context.Context, n int, call *channels.Call) channels.Result {
			random := rand.New(rand.NewPCG(uint64(n), 3))
			if random.IntN(5) == 0 {
				w.PostReceipt("apns.shop", deliverytest.NewReceipt(call.Delivery.ID, receiptStates[random.IntN(3)], ""))
			}
			time.Sleep(time.Millisecond)
			if random.IntN(2) == 0 {
				return deliverytest.LostReply
			}
			return channels.Result{Outcome: notifier.OutcomeSent, ProviderID: "m-1"}
		}
		want := reconcile.NewRow("", "")
		for i := range 100 {
			id := w.WaitEnded(w.Accept(deliverytest.NewRequest([]string{"nudge", "alert", "dies", "capped"}[i%4], deliverytest.NumberedKey(i))).ID).ID
			// The ledger rejects some of these actions, which must leave the counts unchanged.
			for range random.IntN(3) {
				time.Sleep(time.Second)
				if random.IntN(2) == 0 {
					w.PostReceipt("apns.shop", deliverytest.NewReceipt(id, receiptStates[random.IntN(3)], ""))
				} else {
					_, _, _ = w.Engine.Resolve(t.Context(), "default", notifier.Resolution{ID: id, Sent: random.IntN(3) == 0, Force: true})
				}
			}
			if random.IntN(2) == 0 {
				_, _, _ = w.Engine.Redrive(t.Context(), "default", notifier.Redrive{ID: id})
				if err := w.Engine.Wait(t.Context(), "default", id.Notification); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(2 * time.Second)
			n, err := w.Engine.Notification(t.Context(), "default", id.Notification)
			if err != nil {
				t.Fatal(err)
			}
			want.Add(n, time.Time{})
			if diff := cmp.Diff(reconciledCounts(want), correctedCounts(w)); diff != "" {
				t.Fatalf("after %+v\n(-reconciled +counted):\n%s", n, diff)
			}
		}
	})
}

func TestTallies_DeadDeliveryResolvedAsSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const dies = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\nretry: {max_attempts: 2}\n"
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("dies", dies))
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result { return deliverytest.LostReply }
		id := w.WaitEnded(w.Accept(deliverytest.NewRequest("dies", "k")).ID).ID
		if _, _, err := w.Engine.Resolve(t.Context(), "default", notifier.Resolution{ID: id, Sent: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		want := comparedCounts{Notifications: 1, Deliveries: 1, Dead: 1, Duplicated: 1}
		if diff := cmp.Diff(want, correctedCounts(w)); diff != "" {
			t.Errorf("counts (-want +got):\n%s", diff)
		}
	})
}

type comparedCounts struct{ Notifications, Deliveries, Sent, Unknown, Resolved, Rejected, Dead, Duplicated, Lost int }

func reconciledCounts(r *reconcile.Row) comparedCounts {
	s, resolved := r.States, r.NotSent["resolved"]
	return comparedCounts{r.Notifications, r.Deliveries, s[notifier.StateSent] + s[notifier.StateDelivered], s[notifier.StateUnknown] - resolved,
		resolved, s[notifier.StateRejected], s[notifier.StateDead], r.PossiblyDuplicated.Total(), r.PossiblyLost}
}

func correctedCounts(w *deliverytest.World) comparedCounts {
	tallies, err := w.Ledger.Tallies(w.T.Context(), tally.Activity("default"), time.Time{}, time.Hour)
	if err != nil {
		w.T.Fatal(err)
	}
	s := map[notifier.State]int{}
	m := map[tally.Metric]int{}
	for _, t := range tallies {
		s[t.State] += int(t.Count)
		m[t.Metric] += int(t.Count)
	}
	return comparedCounts{m[tally.Notifications], s[notifier.StatePending], s[notifier.StateSent], s[notifier.StateUnknown],
		m[tally.ResolvedNotSent], s[notifier.StateRejected], s[notifier.StateDead], m[tally.PossiblyDuplicated], m[tally.PossiblyLost]}
}
