package ledgertest

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	tenant = "shop"
	// me and you are the owner IDs of two processes.
	me  = ledger.Owner("me")
	you = ledger.Owner("you")

	claimFirst = notifier.OrderClaimFirst
	sendFirst  = notifier.OrderSendFirst

	leaseFor  = time.Minute
	permitFor = 10 * time.Second
	expiry    = time.Hour
	keepFor   = 24 * time.Hour
	// maxAttempts and maxUnknown are small, so that tests reach them quickly.
	maxAttempts = 3
	maxUnknown  = 2
)

var lane = notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}

// world is the fixture of one test case: a ledger and its clock.
type world struct {
	*testing.T
	ctx   context.Context
	l     Ledger
	clock *Clock
}

func newWorld(t *testing.T, open Open) *world {
	c := NewClock()
	return &world{T: t, ctx: t.Context(), l: open(t, c.Now), clock: c}
}

func (w *world) advanceClock(d time.Duration) { w.clock.Add(d) }

// newIntent returns a complete intent with n deliveries in one lane.
func (w *world) newIntent(key string, order notifier.Order, n int) ledger.Intent {
	in := ledger.Intent{
		Tenant: tenant, Key: key, Type: "order_shipped", Recipient: "u_42", Order: order, PolicyVersion: "sha256:1",
		Fingerprint: [32]byte{1, 2, 3}, Parts: map[string]string{"type": "aa", "to": "bb"},
		ExpiresAt: w.clock.Now().Add(expiry), KeepFor: keepFor,
	}
	for i := range n {
		address := "token-of-" + key + "-" + string(rune('a'+i))
		in.Deliveries = append(in.Deliveries, notifier.Delivery{
			Lane: lane, Address: notifier.Address{Value: address, Name: "Ann", Keys: notifier.PushKeys{P256dh: "BCV…", Auth: "BTB…"}, RegisteredAt: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)},
			Content: json.RawMessage(`{"title":"Your order left"}`), CollapseID: "order-42",
			EffectKey: notifier.EffectKey(tenant, key, lane.Channel, address),
			Terms: notifier.Terms{
				Lease: leaseFor, SendTimeout: 20 * time.Second, Unknown: notifier.UnknownResend, Tombstone: 15 * time.Minute,
				RedisDown: notifier.RedisDownProceed,
				Retry:     notifier.Retry{Initial: time.Second, Factor: 2, Max: time.Minute, MaxAttempts: maxAttempts, MaxUnknown: maxUnknown},
				Caps:      []notifier.Cap{{Name: "per-order", Key: "scope", Limit: 3, Window: time.Hour, Then: notifier.CapSuppress}},
			},
		})
	}
	return in
}

func (w *world) accept(intents ...ledger.Intent) []ledger.Stored {
	w.Helper()
	got, err := w.l.Accept(w.ctx, intents)
	if err != nil {
		w.Fatalf("accept: %v", err)
	}
	if len(got) != len(intents) {
		w.Fatalf("accept: got %d answers to %d intents", len(got), len(intents))
	}
	return got
}

// acceptPending accepts one delivery without leasing it.
func (w *world) acceptPending(order notifier.Order) notifier.DeliveryID {
	w.Helper()
	return notifier.DeliveryID{Notification: w.accept(w.newIntent("k", order, 1))[0].ID}
}

func (w *world) lease(limit int, owner ledger.Owner) []ledger.Leased {
	w.Helper()
	got, err := w.l.Lease(w.ctx, lane, limit, owner)
	if err != nil {
		w.Fatalf("lease: %v", err)
	}
	return got
}

func (w *world) leaseOnlyDue(owner ledger.Owner) ledger.Leased {
	w.Helper()
	got := w.lease(10, owner)
	if len(got) != 1 {
		w.Fatalf("lease: got %d deliveries, want 1", len(got))
	}
	return got[0]
}

// leaseID leases the only delivery that is due, and returns its Hold.
func (w *world) leaseID(owner ledger.Owner) ledger.LeaseID {
	w.Helper()
	l := w.leaseOnlyDue(owner)
	return l.LeaseID()
}

// acceptLeased accepts one delivery and leases it to me.
func (w *world) acceptLeased(order notifier.Order) ledger.Leased {
	w.Helper()
	w.acceptPending(order)
	return w.leaseOnlyDue(me)
}

func (w *world) permit(owner ledger.Owner, h ledger.LeaseID) bool {
	w.Helper()
	got, err := w.l.Permit(w.ctx, owner, []ledger.Permit{{LeaseID: h, For: permitFor}})
	if err != nil {
		w.Fatalf("permit: %v", err)
	}
	return got[0]
}

// acceptPermitted accepts and leases one claim_first delivery, and obtains its permit.
func (w *world) acceptPermitted() ledger.Leased {
	w.Helper()
	l := w.acceptLeased(claimFirst)
	if !w.permit(me, l.LeaseID()) {
		w.Fatal("the permit was refused")
	}
	return l
}

func (w *world) renew(owner ledger.Owner, h ledger.LeaseID) bool {
	w.Helper()
	got, err := w.l.Renew(w.ctx, owner, []ledger.LeaseID{h})
	if err != nil {
		w.Fatalf("renew: %v", err)
	}
	return got[0]
}

func (w *world) sentCompletion(h ledger.LeaseID) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateSent, Called: true, Attempt: ledger.Attempt{
		StartedAt: w.clock.Now(), Outcome: notifier.OutcomeSent, ProviderStatus: "200", ProviderID: "p-1",
	}}
}

func (w *world) complete(owner ledger.Owner, c ledger.Completion) ledger.WriteResult {
	w.Helper()
	got, err := w.l.Complete(w.ctx, owner, []ledger.Completion{c})
	if err != nil {
		w.Fatalf("complete: %v", err)
	}
	return got[0]
}

func (w *world) returnLease(owner ledger.Owner, b ledger.Return) ledger.WriteResult {
	w.Helper()
	got, err := w.l.Return(w.ctx, owner, []ledger.Return{b})
	if err != nil {
		w.Fatalf("return: %v", err)
	}
	return got[0]
}

// sweep recovers leases and runs the housekeeping jobs, as a node does all the time.
func (w *world) sweep(all bool) []ledger.Swept {
	w.Helper()
	got, err := w.l.Sweep(w.ctx, 100, all)
	if err != nil {
		w.Fatalf("sweep: %v", err)
	}
	w.noError(RunJobs(w.ctx, w.l.Housekeeping()))
	return got
}

func (w *world) expire() []ledger.Swept {
	w.Helper()
	got, err := w.l.Expire(w.ctx, 100)
	if err != nil {
		w.Fatalf("expire: %v", err)
	}
	return got
}

func (w *world) cancel(ids ...notifier.DeliveryID) []ledger.Cancelled {
	w.Helper()
	got, err := w.tryCancel(tenant, ids, notifier.Cancellation{Reason: notifier.ReasonCaller})
	if err != nil {
		w.Fatalf("cancel: %v", err)
	}
	return got
}

func (w *world) storeEvidence(owner ledger.Owner, e ledger.Evidence) {
	w.Helper()
	if err := w.l.AddEvidenceMany(w.ctx, owner, []ledger.Evidence{e}); err != nil {
		w.Fatalf("witness: %v", err)
	}
}

func (w *world) listSpent(since time.Time) []ledger.Spent {
	w.Helper()
	var got []ledger.Spent
	err := w.l.Spent(w.ctx, since, func(s ledger.Spent) error {
		got = append(got, s)
		return nil
	})
	if err != nil {
		w.Fatalf("spent: %v", err)
	}
	return got
}

func (w *world) readNotification(id notifier.ID) *notifier.Notification {
	w.Helper()
	n, err := w.l.Notification(w.ctx, tenant, id)
	if err != nil {
		w.Fatalf("read: %v", err)
	}
	return n
}

func (w *world) deliveryState(id notifier.DeliveryID) notifier.DeliveryState {
	w.Helper()
	return w.readNotification(id.Notification).Deliveries[id.Ordinal]
}

// wantState checks a delivery's state, reason and number of possible effects.
func (w *world) wantState(id notifier.DeliveryID, state notifier.State, reason notifier.Reason, effects int) {
	w.Helper()
	d := w.deliveryState(id)
	if d.State != state || d.Reason != reason || d.PossibleEffects != effects {
		w.Errorf("got %q %q with %d possible effects, want %q %q with %d", d.State, d.Reason, d.PossibleEffects, state, reason, effects)
	}
}

func (w *world) wantNoLeases(what string, got []ledger.Leased) {
	w.Helper()
	if len(got) != 0 {
		w.Errorf("leased %d %s, want none", len(got), what)
	}
}

func wantEqual[T any](w *world, what string, got, want T) {
	w.Helper()
	addresses := cmp.Comparer(func(a, b notifier.Address) bool {
		return a.Value == b.Value && a.Account == b.Account && a.Name == b.Name && a.Secret == b.Secret && a.Keys == b.Keys && a.RegisteredAt.Equal(b.RegisteredAt)
	})
	if d := cmp.Diff(want, got, addresses, cmpopts.EquateEmpty()); d != "" {
		w.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func isNotFound(err error) bool {
	var e *notifier.Error
	return errors.As(err, &e) && e.Code == notifier.CodeNotFound
}
