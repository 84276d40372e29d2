package delivery_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// acceptGroup submits n requests of a type that must all be accepted.
func acceptGroup(w *deliverytest.World, typ string, n int) []notifier.Accepted {
	w.T.Helper()
	reqs := make([]*notifier.Request, n)
	for i := range reqs {
		reqs[i] = new(deliverytest.NewRequest(typ, typ+deliverytest.NumberedKey(i)))
	}
	accepted, errs := w.Engine.AcceptGroup(w.T.Context(), reqs)
	for i, err := range errs {
		if err != nil {
			w.T.Fatalf("request %d: %v", i, err)
		}
	}
	return accepted
}

// If a node crashes during a claim_first call and the ledger then loses the permit, only the claim prevents a duplicate.
func TestGroup_ClaimsLastAsLongAsTombstones(t *testing.T) {
	t.Parallel()
	shared := claims.NewRedis(redisscript.NewRunner(servertest.NewRedis(t).Client()), "test")
	policy := "order: claim_first\nchannels: [apns]\ndata: {n: {required: true}}\nlease: 1m\ntombstone: 15m\n"
	w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger, deliverytest.WithSlots(64), deliverytest.WithPolicy("first", policy),
		deliverytest.WithPolicy("group", policy), deliverytest.WithClaimStore(shared))
	w.WaitEnded(acceptGroup(w, "first", 1)[0].ID) // loads the scripts
	w.Provider.Answer = func(ctx context.Context, _ int, c *channels.Call) channels.Result {
		rival := claims.Claim{Key: c.Delivery.EffectKey, Fence: 2, Owner: "another node"}
		if got, err := shared.Acquire(ctx, rival, time.Second); err != nil || got.Status != claims.StatusHeld || got.Left < 10*time.Minute {
			t.Errorf("%s: got %+v, %v; want a claim that is held for about 15m", c.Delivery.Key, got, err)
		}
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
	for _, a := range acceptGroup(w, "group", 24) {
		if d := w.WaitEnded(a.ID); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
	}
}

// megabyteKind renders each message to a megabyte, and counts the messages.
type megabyteKind struct {
	deliverytest.FakeKind
	rendered *atomic.Int64
}

func (k megabyteKind) Prepare(map[string]any) (notifier.Content, error) {
	k.rendered.Add(1)
	return notifier.Content(`"` + strings.Repeat("x", 1<<20) + `"`), nil
}

// observedLedger calls beforeAccept before each write of new notifications.
type observedLedger struct {
	store.Database
	beforeAccept func()
}

func (l observedLedger) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	l.beforeAccept()
	return l.Database.Accept(ctx, intents)
}

// Content is rendered before its memory is reserved, so a group must not render all its large messages at once.
func TestAcceptGroup_RendersLargeContentInParts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = 40
		var rendered, renderedAtFirstWrite atomic.Int64
		l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		observed := observedLedger{l, func() { renderedAtFirstWrite.CompareAndSwap(0, rendered.Load()) }}
		e, _, stop := deliverytest.StartEngine(t, observed, true, func(c *delivery.Config, _ map[string]string) {
			c.Kinds[notifier.ChannelAPNs] = megabyteKind{deliverytest.FakeKind{Name: notifier.ChannelAPNs}, &rendered}
		})
		defer stop()
		rendered.Store(0)
		acceptGroup(&deliverytest.World{T: t, Engine: e}, "alert", size)
		if got := renderedAtFirstWrite.Load(); got == 0 || got >= size {
			t.Errorf("%d of %d messages were rendered before the first write, want only a part", got, size)
		}
	})
}
