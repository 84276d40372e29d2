package coord

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

var errFull = errors.New("out of memory")

// flakyCaps responds after delay, and fails everything but refunds while err is set. If executes is true, a failed
// spend still counts.
type flakyCaps struct {
	Caps
	delay    time.Duration
	err      error
	executes bool
}

func (f *flakyCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	time.Sleep(f.delay)
	if f.err != nil && !f.executes {
		return caps.Decision{}, f.err
	}
	decision, err := f.Caps.Spend(ctx, unit, holder, of)
	return decision, errors.Join(err, f.err)
}

func (f *flakyCaps) Fill(ctx context.Context, c caps.Cap, unit, holder string, at time.Time) error {
	if f.err != nil {
		return f.err
	}
	return f.Caps.Fill(ctx, c, unit, holder, at)
}

// outageFixture is a monitored client whose health checks the test runs itself.
type outageFixture struct {
	*enginetest.Fixture
	t        *testing.T
	claims   flakyClaims
	caps     flakyCaps
	client   *Client
	monitor  *Monitor
	messages int
}

func runWithOutageFixture(t *testing.T, test func(*testing.T, *outageFixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &outageFixture{Fixture: enginetest.New(t, sqlite.Open), t: t}
		f.claims.Claims = claims.NewMemory()
		f.caps.Caps = caps.NewMemory()
		f.client = NewClient(&f.claims, &f.caps, false, f.Log)
		f.monitor = NewMonitor(f.client, &fakeServer{intact: true}, f.Ledger, RewindPause{})
		enginetest.Must(t, f.monitor.Start(t.Context()))
		test(t, f)
	})
}

// wantDecision spends the caps for a new message of a type that proceeds without the store.
func (f *outageFixture) wantDecision(granted bool, of ...notifier.Cap) *CapUnits {
	f.t.Helper()
	f.messages++
	l := &ledger.Leased{Fence: 1}
	copy(l.ID.Notification[:], strconv.Itoa(f.messages))
	l.Order = notifier.OrderSendFirst
	l.Terms = notifier.Terms{RedisDown: notifier.RedisDownProceed, Caps: of}
	units := f.client.NewCapUnits(l, validForAnHour())
	if got, err := units.Spend(f.t.Context()); err != nil || got.Granted != granted {
		f.t.Fatalf("message %d: got %+v, %v; want granted %v", f.messages, got, err, granted)
	}
	return &units
}

// endOutage repairs the store, and runs a health check and its rebuild.
func (f *outageFixture) endOutage() {
	f.t.Helper()
	f.caps.err = nil
	f.monitor.checkRedisAndRebuildCaps(f.t.Context())
	if f.monitor.rebuildDone == nil {
		f.t.Fatal("no rebuild followed the outage")
	}
	f.monitor.finishRebuild(f.t.Context(), <-f.monitor.rebuildDone)
	if f.client.countsIncomplete() {
		f.t.Fatalf("got %+v after the rebuild", f.monitor.Status())
	}
}

func oncePerHour(key string) notifier.Cap {
	return notifier.Cap{Name: "hourly", Key: key, Scope: notifier.ScopeRecipient, Limit: 1, Window: time.Hour}
}

func TestOutage_NotStartedByLateWrite(t *testing.T) {
	runWithOutageFixture(t, func(t *testing.T, f *outageFixture) {
		f.claims.err = context.DeadlineExceeded
		claim := f.client.NewClaim(f.Lease("a"), enginetest.Owner, validForAnHour())
		claim.WriteTombstone(t.Context(), notifier.OutcomeSent, time.Minute)
		f.client.retryWrite(t.Context(), claim.id)
		if _, queued := f.client.pending.find(claim.id); !queued || f.client.countsIncomplete() {
			t.Errorf("got %+v and queued %v, want a healthy store and a queued write", f.monitor.Status(), queued)
		}
	})
}

func TestOutage_StartedByLateRecount(t *testing.T) {
	runWithOutageFixture(t, func(t *testing.T, f *outageFixture) {
		units := f.wantDecision(true, oncePerHour("ann"))
		f.client.rebuilds.Add(1)
		f.caps.err = context.DeadlineExceeded
		units.Recount(t.Context())
		f.endOutage()
	})
}

func TestOutage_SlowOrRebuildingStoreStillDecides(t *testing.T) {
	runWithOutageFixture(t, func(_ *testing.T, f *outageFixture) {
		f.wantDecision(true, oncePerHour("ann"))
		f.caps.delay = time.Second
		f.client.recordResult(errFull)
		f.wantDecision(false, oncePerHour("ann"))
		f.client.recordHealthCheck(nil)
		f.wantDecision(false, oncePerHour("ann"))
		f.wantDecision(true, oncePerHour("bob"))
	})
}

// The rebuild is needed although this node sent nothing, because another may have sent and crashed.
func TestOutage_EndsWithHealthCheckAndRebuild(t *testing.T) {
	runWithOutageFixture(t, func(t *testing.T, f *outageFixture) {
		f.client.recordResult(errFull)
		claim := f.client.NewClaim(f.Unknown("sent-by-another-node"), enginetest.Owner, validForAnHour())
		claim.Release(t.Context())
		if !f.monitor.Status().Down {
			t.Error("a deletion ended the outage")
		}
		f.endOutage()
		f.wantDecision(false, oncePerHour("u_1"))
	})
}

func TestLocalCaps_CountEveryScopeAcrossOutages(t *testing.T) {
	runWithOutageFixture(t, func(_ *testing.T, f *outageFixture) {
		for _, scope := range []notifier.CapScope{notifier.ScopeRecipient, notifier.ScopeAddress, notifier.ScopeCountry, notifier.ScopeTenant} {
			c := oncePerHour("key/" + string(scope))
			c.Scope = scope
			f.caps.err = errFull
			f.wantDecision(true, c)
			f.wantDecision(false, c)
			f.endOutage()
			f.caps.err = errFull
			f.wantDecision(false, c)
		}
	})
}

func TestLocalCaps_RefundUnsentMessage(t *testing.T) {
	runWithOutageFixture(t, func(t *testing.T, f *outageFixture) {
		f.caps.err = context.DeadlineExceeded
		f.caps.executes = true
		for range 2 {
			f.wantDecision(true, oncePerHour("ann")).Refund(t.Context(), nil)
		}
		f.endOutage()
		f.wantDecision(true, oncePerHour("ann"))
	})
}

func TestLocalCaps_RefundWhenWiderCapDenies(t *testing.T) {
	runWithOutageFixture(t, func(_ *testing.T, f *outageFixture) {
		f.caps.err = errFull
		tenant := notifier.Cap{Name: "all", Key: "shop", Scope: notifier.ScopeTenant, Limit: 1, Window: time.Minute}
		f.wantDecision(true, oncePerHour("ann"), tenant)
		f.wantDecision(false, oncePerHour("bob"), tenant)
		time.Sleep(2 * time.Minute)
		f.wantDecision(true, oncePerHour("bob"), tenant)
	})
}

func TestLocalCaps_ForgetWhenFull(t *testing.T) {
	runWithOutageFixture(t, func(_ *testing.T, f *outageFixture) {
		f.caps.err = errFull
		f.wantDecision(true, oncePerHour("ann"))
		f.client.local.units = maxLocalUnits - 1
		for range 2 { // denials use no memory, so a storm cannot reset its own count
			f.wantDecision(false, oncePerHour("ann"))
		}
		f.wantDecision(true, oncePerHour("bob"))
		f.wantDecision(true, oncePerHour("ann"))
		f.wantDecision(false, oncePerHour("ann"))
	})
}

// failingAfterRefund makes the store fail once it has executed a refund.
type failingAfterRefund struct {
	Caps
	store *flakyCaps
}

func (f failingAfterRefund) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	f.store.err = errFull
	return f.Caps.Refund(ctx, unit, holder, of)
}

// The node's own counts are empty, and would allow the message.
func TestOutage_DenialStandsIfTheSecondCheckFails(t *testing.T) {
	runWithOutageFixture(t, func(_ *testing.T, f *outageFixture) {
		f.wantDecision(true, oncePerHour("ann"))
		f.caps.Caps = failingAfterRefund{f.caps.Caps, &f.caps}
		f.wantDecision(false, oncePerHour("ann"))
	})
}
