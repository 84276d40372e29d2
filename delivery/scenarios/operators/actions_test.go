package operators

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// acceptUnknown creates a claim_first delivery that ends as unknown because the provider's response is lost.
func acceptUnknown(w *deliverytest.World, key string) notifier.DeliveryID {
	w.T.Helper()
	d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", key)).ID)
	if d.State != notifier.StateUnknown {
		w.T.Fatalf("got %s, want unknown", d.State)
	}
	return d.ID
}

func wantConflict(t *testing.T, err error, words string, state notifier.State) {
	t.Helper()
	var e *notifier.Error
	if !errors.As(err, &e) || e.Code != notifier.CodeStateConflict || !strings.Contains(e.Message, words) || e.Details["state"] != string(state) {
		t.Errorf("got %v, want a state conflict containing %q with state %s", err, words, state)
	}
}

// A claim_first message can be redriven only after an operator resolves it as not sent, and
// only once. The provider's request log verifies this.
func TestRedrive_ClaimFirstRequiresResolution(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		id := acceptUnknown(w, "k")
		for range 3 {
			_, _, err := w.Redrive(id)
			wantConflict(t, err, "never sends twice", notifier.StateUnknown)
		}
		said := notifier.Resolution{ID: id, By: "ann", Why: "the provider's log"}
		_, _, err := w.Engine.Resolve(t.Context(), "default", said)
		wantConflict(t, err, "less than an hour", notifier.StateUnknown)
		<-time.After(time.Hour)
		if got := w.Provider.RequestCount(); got != 1 {
			t.Fatalf("got %d requests before the resolution, want 1", got)
		}
		for _, again := range []bool{false, true} {
			d, already, err := w.Engine.Resolve(t.Context(), "default", said)
			if err != nil || already != again || d.State != notifier.StateUnknown || !d.Redrivable(notifier.OrderClaimFirst) {
				t.Errorf("got %+v, already %v, %v; want it unknown and redrivable", d, already, err)
			}
		}
		for _, again := range []bool{false, true} {
			d, already, err := w.Redrive(id)
			if err != nil || already != again || d.RedriveOf != id {
				t.Errorf("got %+v, already %v, %v; want the redrive", d, already, err)
			}
			w.WaitDeliveries(id.Notification)
		}
		got := w.WaitDeliveries(id.Notification)
		if len(got) != 2 || got[0].State != notifier.StateUnknown || got[1].State != notifier.StateSent {
			t.Errorf("got %+v, want unknown, and sent", got)
		}
		log := w.Provider.Log
		if len(log) != 2 || log[0].Key != log[1].Key || log[0].Delivery == log[1].Delivery {
			t.Errorf("the provider saw %+v, want two deliveries with one effect key", log)
		}
	})
}

// Frequency caps also apply to redrives.
func TestRedrive_NeverPastACap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t,
			deliverytest.WithPolicy("alert", deliverytest.DefaultPolicies["alert"]+"caps: [{name: few, per: [recipient], limit: 3, window: 24h}]\n"))
		w.FailKeys(deliverytest.LostReply, map[string]int{"k": 3})
		id := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID).ID // three attempts spend one unit of the cap itself
		first, _, err := w.Redrive(id)
		if err != nil {
			t.Fatal(err)
		}
		if got := w.WaitDeliveries(id.Notification)[1]; got.State != notifier.StateSent {
			t.Errorf("got %s %s, want the second unit spent", got.State, got.Reason)
		}
		_, _, err = w.Redrive(first.ID)
		wantConflict(t, err, "dead or unknown", notifier.StateSent)
		w.WantSent("alert", "third")
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "next")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("the next ended %s %s, want capped", d.State, d.Reason)
		}
	})
}

// An attempt in flight cannot be cancelled, but it is not retried.
func TestCancel_InFlight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		let := make(chan struct{})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			<-let
			return deliverytest.LostReply
		}
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		<-w.Provider.Seen
		by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "a slip"}
		n, err := w.Engine.Cancel(t.Context(), "default", id, by)
		if err != nil || n.Deliveries[0].State != notifier.StateSending {
			t.Errorf("got %+v, %v; want it still sending", n, err)
		}
		close(let)
		if got, want := w.SummarizeEnd(w.WaitEnded(id)), (deliverytest.EndSummary{State: notifier.StateCancelled,
			Reason: notifier.ReasonOperator, Possible: 1, Requests: 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// Cancelling a notification unblocks Wait.
func TestCancel_WakesWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("alert", "k")
		req.SendAt = time.Now().Add(time.Hour)
		id := w.Accept(req).ID
		waited := make(chan error, 1)
		go func() { waited <- w.Engine.Wait(t.Context(), "default", id) }()
		synctest.Wait()
		by := notifier.Cancellation{Reason: notifier.ReasonCaller, By: "orders"}
		first, err := w.Engine.Cancel(t.Context(), "default", id, by)
		if err != nil || first.State != notifier.StateCancelled {
			t.Fatalf("got %+v, %v; want it cancelled", first, err)
		}
		synctest.Wait()
		if len(waited) != 1 {
			t.Error("Wait did not return after the cancellation")
		}
		again, err := w.Engine.Cancel(t.Context(), "default", id, by)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(first, again); diff != "" {
			t.Errorf("the second Cancel returned a different result (-first +second):\n%s", diff)
		}
		if _, err := w.Engine.Cancel(t.Context(), "other", id, by); err == nil {
			t.Error("cancelling as another tenant: got no error")
		}
	})
}
