package operators

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// sumTallies sums the counts of deliveries and replays.
func sumTallies(w *deliverytest.World) map[ledger.Tally]int64 {
	w.T.Helper()
	got, err := w.Ledger.Tallies(w.T.Context(), tally.Activity("default"), time.Time{}, time.Minute)
	if err != nil {
		w.T.Fatal(err)
	}
	sums := map[ledger.Tally]int64{}
	for _, t := range got {
		if t.Metric != tally.Deliveries && t.Metric != tally.Replays {
			continue
		}
		n := t.Count
		t.From, t.Count = time.Time{}, 0
		sums[t] += n
	}
	return sums
}

// alertTally returns the key under which "alert" deliveries with this state and reason are counted.
func alertTally(s notifier.State, r notifier.Reason) ledger.Tally {
	return ledger.Tally{Type: "alert", Channel: notifier.ChannelAPNs, State: s, Reason: r}
}

// Tallies are written shortly after the events, rather than with a commit per event.
func TestTallies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeSent, ""))
		var first notifier.Accepted
		for i := range 3 {
			first = w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(i)))
			w.WaitEnded(first.ID)
		}
		if got := sumTallies(w); len(got) != 0 {
			t.Errorf("got %v immediately, want no counts before the next flush", got)
		}
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused))
		w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "refused")).ID)
		later := deliverytest.NewRequest("alert", "later")
		later.SendAt = time.Now().Add(time.Minute)
		if _, err := w.Engine.Cancel(t.Context(), "default", w.Accept(later).ID, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
			t.Fatal(err)
		}
		soon := deliverytest.NewRequest("alert", "too late")
		soon.SendAt, soon.ExpiresAt = time.Now().Add(2*time.Second), time.Now().Add(3*time.Second)
		pause := w.Pause(notifier.Pause{Type: "alert", Why: "to have it expire"})
		w.WaitEnded(w.Accept(soon).ID)
		w.Resume(pause.ID)
		for range 2 {
			if got := w.Accept(deliverytest.NewRequest("alert", deliverytest.NumberedKey(2))); !got.Replayed || got.ID != first.ID {
				t.Fatalf("got %+v, want a replay", got)
			}
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		want := map[ledger.Tally]int64{
			alertTally(notifier.StatePending, ""): 6, alertTally(notifier.StateSent, ""): 3, {Type: "alert", Metric: tally.Replays}: 2,
			alertTally(notifier.StateRejected, notifier.ReasonRefused): 1, alertTally(notifier.StateCancelled, notifier.ReasonCaller): 1,
			alertTally(notifier.StateExpired, notifier.ReasonTooLate): 1,
		}
		if diff := cmp.Diff(want, sumTallies(w)); diff != "" {
			t.Errorf("counted (-want +got):\n%s", diff)
		}
	})
}

// Reading the tallies flushes this node's counts, so the next read includes them.
func TestTallies_ReadTriggersFlush(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		time.Sleep(2 * time.Second)
		began := time.Now()
		w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "a")).ID)
		deliverytest.WaitUntil(t, "it is counted", func() bool {
			got, err := w.Engine.Tallies(t.Context(), tally.Activity("default"), began, time.Minute)
			return err == nil && slices.ContainsFunc(got, func(c ledger.Tally) bool { return c.State == notifier.StateSent })
		})
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("counting took %s, want about a second", took)
		}
	})
}

type tallyFaults struct {
	*deliverytest.FaultyLedger
	// loseAnswers is the number of writes that commit but report an error. dead drops all
	// further writes, like a crash.
	loseAnswers atomic.Int64
	dead        atomic.Bool
}

func (f *tallyFaults) AddTallies(ctx context.Context, by ledger.Owner, number int64, add []ledger.TenantTally) error {
	if f.dead.Load() {
		return errors.New("killed")
	}
	err := f.FaultyLedger.AddTallies(ctx, by, number, add)
	if f.loseAnswers.Add(-1) >= 0 {
		return errors.Join(err, errors.New("response lost"))
	}
	return err
}

// Lost responses, a crash and a restart never cause double counting. Only the last seconds
// before the crash are lost.
func TestTallies_NeverDoubleCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		faults := new(tallyFaults)
		w := deliverytest.OpenWorld(t, path, func(c *delivery.Config, _ map[string]string) {
			faults.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
			c.Ledger = enginestore.NewHandle(faults)
		})
		send := func(w *deliverytest.World, prefix string, n int) {
			for i := range n {
				w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", prefix+deliverytest.NumberedKey(i))).ID)
			}
		}
		wantCount := func(when string, n int64) {
			t.Helper()
			want := map[ledger.Tally]int64{alertTally(notifier.StatePending, ""): n, alertTally(notifier.StateSent, ""): n}
			if diff := cmp.Diff(want, sumTallies(w)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", when, diff)
			}
		}
		faults.loseAnswers.Store(2)
		send(w, "a", 3)
		time.Sleep(10 * time.Second)
		send(w, "b", 4) // counted while the first batch is retried
		time.Sleep(time.Minute)
		synctest.Wait()
		wantCount("after lost responses", 7)

		faults.dead.Store(true)
		send(w, "lost", 5)
		w.Stop()

		w = deliverytest.OpenWorld(t, path)
		send(w, "c", 2)
		w.Stop() // shutdown flushes the rest
		w = deliverytest.OpenWorld(t, path)
		wantCount("after a crash and a restart", 9)
	})
}

// Any evidence that a delivery was sent removes it from the unknown tally. A resolution as not
// sent does not.
func TestTallies_UnknownIsCorrected(t *testing.T) {
	t.Parallel()
	nudge := func(s notifier.State, r notifier.Reason) ledger.Tally {
		return ledger.Tally{Type: "nudge", Channel: notifier.ChannelAPNs, State: s, Reason: r}
	}
	sent := map[ledger.Tally]int64{nudge(notifier.StatePending, ""): 1, nudge(notifier.StateSent, ""): 1}
	by := func(s notifier.State) func(*deliverytest.World, notifier.DeliveryID) {
		return func(w *deliverytest.World, id notifier.DeliveryID) {
			w.PostReceipt("apns.shop", deliverytest.NewReceipt(id, s, ""))
		}
	}
	word := func(sent bool) func(*deliverytest.World, notifier.DeliveryID) {
		return func(w *deliverytest.World, id notifier.DeliveryID) {
			if _, _, err := w.Engine.Resolve(w.T.Context(), "default", notifier.Resolution{ID: id, Sent: sent, By: "ann", Force: true}); err != nil {
				w.T.Error(err)
			}
		}
	}
	for name, tc := range map[string]struct {
		then func(*deliverytest.World, notifier.DeliveryID)
		want map[ledger.Tally]int64
	}{
		"receipt: sent":        {by(notifier.StateSent), sent},
		"receipt: delivered":   {by(notifier.StateDelivered), map[ledger.Tally]int64{nudge(notifier.StatePending, ""): 1, nudge(notifier.StateSent, ""): 1, nudge(notifier.StateDelivered, ""): 1}},
		"resolved as sent":     {word(true), sent},
		"resolved as not sent": {word(false), map[ledger.Tally]int64{nudge(notifier.StatePending, ""): 1, nudge(notifier.StateUnknown, notifier.ReasonReplyLost): 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithReceipts)
				w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
				d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
				time.Sleep(5 * time.Minute) // the counts are written and a new minute has begun
				tc.then(w, d.ID)
				time.Sleep(time.Minute)
				got := sumTallies(w)
				maps.DeleteFunc(got, func(_ ledger.Tally, n int64) bool { return n == 0 })
				if diff := cmp.Diff(tc.want, got); diff != "" {
					t.Errorf("counted (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// A receipt that precedes the sweep counts its delivery as sent exactly once, whether or not the node that stored it survives.
func TestTallies_ReceiptBeforeTheSweep(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(*deliverytest.World, notifier.Receipt){
		"on this node": func(w *deliverytest.World, r notifier.Receipt) { w.PostReceipt("apns.shop", r) },
		"on a crashed node": func(w *deliverytest.World, r notifier.Receipt) {
			if _, err := w.Ledger.AddEvidence(w.T.Context(), ledger.Owner(r.ProviderID), ledger.ReceiptEvidence(&r)); err != nil {
				w.T.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, deliverytest.WithReceipts)
				w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
					store(w, deliverytest.NewReceipt(c.Delivery.ID, notifier.StateSent, ""))
					time.Sleep(time.Minute) // the permit expires
					return deliverytest.LostReply
				}
				w.Accept(deliverytest.NewRequest("nudge", "k"))
				time.Sleep(3 * time.Minute)
				if got := correctedCounts(w); got != (comparedCounts{Notifications: 1, Deliveries: 1, Sent: 1}) {
					t.Errorf("got %+v, want only one sent", got)
				}
			})
		})
	}
}

// hookedSweepLedger calls ended after a sweep has ended a delivery, and before the engine counts it.
type hookedSweepLedger struct {
	*deliverytest.FaultyLedger
	ended func(notifier.DeliveryID)
}

func (l hookedSweepLedger) Sweep(ctx context.Context, limit int, all bool) ([]ledger.Swept, error) {
	swept, err := l.FaultyLedger.Sweep(ctx, limit, all)
	for _, s := range swept {
		l.ended(s.ID)
	}
	return swept, err
}

// The sweep and the node that stores a receipt must not both count the delivery as sent, and one of them must.
func TestTallies_ReceiptAroundTheSweep(t *testing.T) {
	t.Parallel()
	for name, duringSweep := range map[string]bool{"during the sweep": true, "earlier, but dated after the sweep": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var w *deliverytest.World
				w = deliverytest.NewWorld(t, deliverytest.WithSharedLedger, deliverytest.WithReceipts, func(c *delivery.Config, _ map[string]string) {
					l, _ := c.Ledger.Database().(*deliverytest.FaultyLedger)
					c.Ledger = enginestore.NewHandle(hookedSweepLedger{l, func(id notifier.DeliveryID) {
						if duringSweep {
							time.Sleep(10 * time.Millisecond)
							w.PostReceipt("apns.shop", deliverytest.NewReceipt(id, notifier.StateSent, ""))
						}
					}})
				})
				w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
					if !duringSweep {
						r := deliverytest.NewReceipt(c.Delivery.ID, notifier.StateSent, "")
						r.At = time.Now().Add(time.Minute)
						w.PostReceipt("apns.shop", r)
					}
					time.Sleep(time.Minute) // the permit expires
					return deliverytest.LostReply
				}
				w.Accept(deliverytest.NewRequest("nudge", "k"))
				time.Sleep(3 * time.Minute)
				if got := correctedCounts(w); got != (comparedCounts{Notifications: 1, Deliveries: 1, Sent: 1}) {
					t.Errorf("got %+v, want only one sent", got)
				}
			})
		})
	}
}

// Although the sweep counts a delivery with a receipt as sent, it still writes the tombstone that a restore depends on.
func TestSweep_ConfirmedDeliveryGetsATombstone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := claims.NewMemory()
		w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, deliverytest.WithReceipts, deliverytest.WithClaimStore(store))
		checked := make(chan struct{})
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			w.PostReceipt("apns.shop", deliverytest.NewReceipt(c.Delivery.ID, notifier.StateSent, ""))
			<-checked // until then, only the sweep can write a tombstone
			return deliverytest.LostReply
		}
		w.Accept(deliverytest.NewRequest("nudge", "k"))
		time.Sleep(time.Minute)
		got, err := store.Acquire(t.Context(), claims.Claim{Key: deliverytest.EffectKey("k"), Fence: 9, Owner: "other"}, time.Second)
		close(checked)
		if err != nil || got.Status != claims.StatusDone {
			t.Errorf("another node's attempt got %+v, %v; want the tombstone", got, err)
		}
	})
}

// A response that arrives after the sweep also corrects the unknown tally.
func TestTallies_LateResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger)
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(time.Minute)
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID); d.State != notifier.StateUnknown {
			t.Fatalf("got %s, want unknown", d.State)
		}
		time.Sleep(2 * time.Minute)
		unknown, sent := int64(0), int64(0)
		for kind, n := range sumTallies(w) {
			if kind.State == notifier.StateUnknown {
				unknown += n
			}
			if kind.State == notifier.StateSent {
				sent += n
			}
		}
		if unknown != 0 || sent != 1 {
			t.Errorf("counted %d unknown and %d sent, want none and one", unknown, sent)
		}
	})
}
