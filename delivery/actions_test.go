package delivery_test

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
)

// acceptUnknown creates a claim_first delivery that ends as unknown because the provider's response is lost.
func (w *world) acceptUnknown(key string) notifier.DeliveryID {
	w.t.Helper()
	d := w.waitEnded(w.accept(newRequest("nudge", key)).ID)
	if d.State != notifier.StateUnknown {
		w.t.Fatalf("got %s, want unknown", d.State)
	}
	return d.ID
}

func (w *world) redrive(id notifier.DeliveryID) (*notifier.DeliveryState, bool, error) {
	return w.engine.Redrive(w.t.Context(), "default", notifier.Redrive{ID: id, By: "ann", Why: "mended"})
}

// waitDeliveries waits for the end of a notification and returns its deliveries.
func (w *world) waitDeliveries(id notifier.ID) []notifier.DeliveryState {
	w.t.Helper()
	if err := w.engine.Wait(w.t.Context(), "default", id); err != nil {
		w.t.Fatalf("wait: %v", err)
	}
	n, err := w.engine.Notification(w.t.Context(), "default", id)
	if err != nil {
		w.t.Fatal(err)
	}
	return n.Deliveries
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
		w := newWorld(t)
		w.provider.answer = scriptResults(lostReply)
		id := w.acceptUnknown("k")
		for range 3 {
			_, _, err := w.redrive(id)
			wantConflict(t, err, "never sends twice", notifier.StateUnknown)
		}
		said := notifier.Resolution{ID: id, By: "ann", Why: "the provider's log"}
		_, _, err := w.engine.Resolve(t.Context(), "default", said)
		wantConflict(t, err, "less than an hour", notifier.StateUnknown)
		<-time.After(time.Hour)
		if got := w.provider.requestCount(); got != 1 {
			t.Fatalf("got %d requests before the resolution, want 1", got)
		}
		for _, again := range []bool{false, true} {
			d, already, err := w.engine.Resolve(t.Context(), "default", said)
			if err != nil || already != again || d.State != notifier.StateUnknown || !d.Redrivable(notifier.OrderClaimFirst) {
				t.Errorf("got %+v, already %v, %v; want it unknown and redrivable", d, already, err)
			}
		}
		for _, again := range []bool{false, true} {
			d, already, err := w.redrive(id)
			if err != nil || already != again || d.RedriveOf != id {
				t.Errorf("got %+v, already %v, %v; want the redrive", d, already, err)
			}
			w.waitDeliveries(id.Notification)
		}
		got := w.waitDeliveries(id.Notification)
		if len(got) != 2 || got[0].State != notifier.StateUnknown || got[1].State != notifier.StateSent {
			t.Errorf("got %+v, want unknown, and sent", got)
		}
		log := w.provider.log
		if len(log) != 2 || log[0].key != log[1].key || log[0].delivery == log[1].delivery {
			t.Errorf("the provider saw %+v, want two deliveries with one effect key", log)
		}
	})
}

// Frequency caps also apply to redrives.
func TestRedrive_NeverPastACap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", defaultPolicies["alert"]+"caps: [{name: few, per: [recipient], limit: 3, window: 24h}]\n"))
		w.failKeys(lostReply, map[string]int{"k": 3})
		id := w.waitEnded(w.accept(newRequest("alert", "k")).ID).ID // three attempts spend one unit of the cap itself
		first, _, err := w.redrive(id)
		if err != nil {
			t.Fatal(err)
		}
		if got := w.waitDeliveries(id.Notification)[1]; got.State != notifier.StateSent {
			t.Errorf("got %s %s, want the second unit spent", got.State, got.Reason)
		}
		_, _, err = w.redrive(first.ID)
		wantConflict(t, err, "dead or unknown", notifier.StateSent)
		w.wantSent("alert", "third")
		if d := w.waitEnded(w.accept(newRequest("alert", "next")).ID); d.Reason != notifier.ReasonCapped {
			t.Errorf("the next ended %s %s, want capped", d.State, d.Reason)
		}
	})
}

// An attempt in flight cannot be cancelled, but it is not retried.
func TestCancel_InFlight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		let := make(chan struct{})
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			<-let
			return lostReply
		}
		id := w.accept(newRequest("alert", "k")).ID
		<-w.provider.seen
		by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "a slip"}
		n, err := w.engine.Cancel(t.Context(), "default", id, by)
		if err != nil || n.Deliveries[0].State != notifier.StateSending {
			t.Errorf("got %+v, %v; want it still sending", n, err)
		}
		close(let)
		if got, want := w.summarizeEnd(w.waitEnded(id)), (endSummary{notifier.StateCancelled, notifier.ReasonOperator, 1, 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// Cancelling a notification unblocks Wait.
func TestCancel_WakesWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		req := newRequest("alert", "k")
		req.SendAt = time.Now().Add(time.Hour)
		id := w.accept(req).ID
		waited := make(chan error, 1)
		go func() { waited <- w.engine.Wait(t.Context(), "default", id) }()
		synctest.Wait()
		by := notifier.Cancellation{Reason: notifier.ReasonCaller, By: "orders"}
		first, err := w.engine.Cancel(t.Context(), "default", id, by)
		if err != nil || first.State != notifier.StateCancelled {
			t.Fatalf("got %+v, %v; want it cancelled", first, err)
		}
		synctest.Wait()
		if len(waited) != 1 {
			t.Error("Wait did not return after the cancellation")
		}
		again, err := w.engine.Cancel(t.Context(), "default", id, by)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(first, again); diff != "" {
			t.Errorf("the second Cancel returned a different result (-first +second):\n%s", diff)
		}
		if _, err := w.engine.Cancel(t.Context(), "other", id, by); err == nil {
			t.Error("cancelling as another tenant: got no error")
		}
	})
}
