package coord

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// aheadFixture is a client on a private Redis that has loaded the scripts, which a call ahead cannot do.
type aheadFixture struct {
	*Client
	t        *testing.T
	messages byte
}

func newAheadFixture(t *testing.T) *aheadFixture {
	runner := redisscript.NewRunner(servertest.NewRedis(t).Client())
	f := &aheadFixture{Client: NewClient(claims.NewRedis(runner, "test"), caps.NewRedis(runner, "test"), false, slog.New(slog.DiscardHandler)), t: t}
	f.wantSpend(f.newUnits("first"), true)
	return f
}

func (f *aheadFixture) newLease() *ledger.Leased {
	f.messages++
	l := &ledger.Leased{Fence: 1, LeasedAt: time.Now()}
	l.ID.Notification[0] = f.messages
	l.Order = notifier.OrderSendFirst
	l.ExpiresAt = l.LeasedAt.Add(time.Hour)
	return l
}

func (f *aheadFixture) newClaim(effectKey string) *Claim {
	l := f.newLease()
	l.EffectKey = effectKey
	claim := f.NewClaim(l, enginetest.Owner, validForAnHour())
	return &claim
}

// newUnits returns the units of a new message to a recipient whose cap allows one.
func (f *aheadFixture) newUnits(recipient string) *CapUnits {
	l := f.newLease()
	l.Terms.Caps = []notifier.Cap{oncePerHour(recipient)}
	l.Terms.Caps[0].Slot = recipient
	units := f.NewCapUnits(l, validForAnHour())
	return &units
}

func (f *aheadFixture) wantSpend(u *CapUnits, granted bool) {
	f.t.Helper()
	if got, err := u.Spend(f.t.Context()); err != nil || got.Granted != granted {
		f.t.Fatalf("got %+v, %v; want granted %t", got, err, granted)
	}
}

func TestAcquireAhead_LeavesHeldClaim(t *testing.T) {
	t.Parallel()
	f := newAheadFixture(t)
	_, err := f.newClaim("held").Acquire(t.Context(), time.Minute)
	enginetest.Must(t, err)
	free, held := f.newClaim("free"), f.newClaim("held")
	f.AcquireAhead([]TimedClaim{{free, time.Minute}, {held, time.Minute}})
	if held.IsAcquiredAhead() {
		t.Error("another attempt's claim was reported as acquired")
	}
	if got, err := free.Acquire(t.Context(), time.Minute); err != nil || got.Status != claims.StatusGranted {
		t.Errorf("got %+v, %v; want the free claim granted", got, err)
	}
}

func TestCallsAhead_BacksOffAfterATimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewClient(&claims.Redis{}, caps.NewMemory(), false, slog.New(slog.DiscardHandler))
		callFor := func(latency time.Duration) {
			c.callAhead(func(context.Context) []bool {
				time.Sleep(latency)
				return nil
			})
		}
		callFor(aheadTimeout - time.Millisecond)
		if !c.CallsAhead() {
			t.Error("a call within the timeout stopped the calls ahead")
		}
		callFor(aheadTimeout)
		if c.CallsAhead() {
			t.Error("the calls ahead continued after a timeout")
		}
		time.Sleep(aheadBackoff)
		if !c.CallsAhead() {
			t.Error("the calls ahead did not resume")
		}
	})
}

func TestSpendAhead_IsRefunded(t *testing.T) {
	t.Parallel()
	f := newAheadFixture(t)
	unsent := f.newUnits("ann")
	f.SpendAhead([]*CapUnits{unsent})
	f.wantSpend(unsent, true)
	unsent.Refund(t.Context(), nil)
	f.wantSpend(f.newUnits("ann"), true)
}

// A grant is void if Redis loses its counts before the attempt uses the grant.
func TestSpendAhead_RepeatedAfterRebuild(t *testing.T) {
	t.Parallel()
	f := newAheadFixture(t)
	early := f.newUnits("ann")
	f.SpendAhead([]*CapUnits{early})

	// The rebuilt counts have another message instead.
	f.caps = caps.NewMemory()
	f.rebuilds.Add(1)
	f.wantSpend(f.newUnits("ann"), true)
	f.wantSpend(early, false)
}
