package admin

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/policy"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// closingPostgres has the Close method that enginetest.New requires.
type closingPostgres struct{ *postgres.Ledger }

func (l closingPostgres) Close() error {
	l.Ledger.Close()
	return nil
}

func newPostgresFixture(t *testing.T) *enginetest.Fixture {
	return enginetest.New(t, func(ctx context.Context, _ string, _ ...postgres.Option) (closingPostgres, error) {
		l, err := postgres.Open(ctx, ledgerdb.New(t, postgres.Migrate))
		return closingPostgres{l}, err
	})
}

func newSQLiteFixture(t *testing.T) *enginetest.Fixture { return enginetest.New(t, sqlite.Open) }

// restorePause holds the send_first deliveries that were accepted before it, unless they are urgent.
var restorePause = notifier.Pause{Cause: notifier.PauseRewound, Order: notifier.OrderClaimFirst}

func TestPause_HoldsOnlyDueOrLeasedDeliveries(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		newFixture func(*testing.T) *enginetest.Fixture
		pause      notifier.Pause
	}{
		"sqlite/type":      {newSQLiteFixture, notifier.Pause{Type: enginetest.Type}},
		"sqlite/restore":   {newSQLiteFixture, restorePause},
		"postgres/tenant":  {newPostgresFixture, notifier.Pause{Tenant: tenant}},
		"postgres/restore": {newPostgresFixture, restorePause},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testPauseRule(t, tc.newFixture(t), tc.pause)
		})
	}
}

func testPauseRule(t *testing.T, f *enginetest.Fixture, pause notifier.Pause) {
	// A delivery without a reason stays leased.
	waits := map[string]struct {
		reason notifier.Reason
		after  time.Duration
		held   bool
	}{
		"leased":              {held: true},
		"due":                 {notifier.ReasonDue, 0, true},
		"retry that is due":   {notifier.ReasonBackoff, 0, true},
		"circuit breaker":     {notifier.ReasonBreaker, 0, true},
		"overdue version":     {notifier.ReasonEntityBusy, 0, true},
		"checked by a worker": {notifier.ReasonPaused, 10 * time.Minute, true},
		"scheduled":           {notifier.ReasonScheduled, 10 * time.Minute, false},
		"quiet hours":         {notifier.ReasonQuietHours, 10 * time.Minute, false},
		"cap":                 {notifier.ReasonCap, 10 * time.Minute, false},
		"retry":               {notifier.ReasonBackoff, 10 * time.Minute, false},
		"held retry":          {notifier.ReasonRetryHeld, 10 * time.Minute, false},
	}
	for key, w := range waits {
		if l := f.Lease(key); w.reason != notifier.ReasonNone {
			_, err := f.Ledger.Return(t.Context(), enginetest.Owner, []ledger.Return{{LeaseID: l.LeaseID(), Reason: w.reason, After: w.after}})
			enginetest.Must(t, err)
		}
	}
	s := newService(f)
	_, err := s.pauses.Pause(pause)
	enginetest.Must(t, err)
	for key, w := range waits {
		want := w.reason
		if w.held && w.reason != notifier.ReasonNone {
			want = notifier.ReasonPaused
		}
		if d := readByKey(t, s, key); d.Paused != w.held || d.Reason != want {
			t.Errorf("%s: got paused %t and the reason %q, want %t and %q", key, d.Paused, d.Reason, w.held, want)
		}
	}

	sel := selectAll()
	sel.Reason = notifier.ReasonPaused
	if page, err := s.Search(t.Context(), notifier.Search{Tenant: tenant, Filter: sel.Filter, Limit: 20}); err != nil || len(page.IDs) != 6 {
		t.Errorf("search: got %d notifications, %v; want 6", len(page.IDs), err)
	}
	if got, err := s.CancelAll(t.Context(), sel, byOperator); err != nil || got.Done != 5 || got.Refused != 1 {
		t.Errorf("got %+v, %v; want 5 cancelled, and the leased one too late", got, err)
	}
	// The cancellation of the leased delivery takes effect when its worker finds the pause.
	leased := readByKey(t, s, "leased")
	_, err = f.Ledger.Return(t.Context(), enginetest.Owner, []ledger.Return{{LeaseID: ledger.LeaseID{ID: leased.ID, Fence: 1}, Reason: notifier.ReasonPaused}})
	enginetest.Must(t, err)
	for key, w := range waits {
		if d := readByKey(t, s, key); (d.State == notifier.StateCancelled) != w.held || d.Paused {
			t.Errorf("%s: got %s and paused %t, want cancelled: %t", key, d.State, d.Paused, w.held)
		}
	}
}

func TestPause_DoesNotHoldOtherDeliveries(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		pause    notifier.Pause
		priority notifier.Priority
		isNewer  bool
	}{
		"another tenant":                {notifier.Pause{Tenant: "blog"}, notifier.PriorityNormal, false},
		"high priority after a restore": {restorePause, notifier.PriorityHigh, false},
		"accepted since a restore":      {restorePause, notifier.PriorityNormal, true},
	} {
		f := newSQLiteFixture(t)
		f.Lane.Priority = tc.priority
		f.Rules().Policies.Policy(enginetest.Type).Priority = tc.priority
		s := newService(f)
		store := func() {
			f.Accept("due")
			f.Lease("leased")
		}
		if !tc.isNewer {
			store()
		}
		_, err := s.pauses.Pause(tc.pause)
		enginetest.Must(t, err)
		if tc.isNewer {
			store()
		}
		for _, key := range []string{"due", "leased"} {
			if d := readByKey(t, s, key); d.Paused || d.Reason == notifier.ReasonPaused {
				t.Errorf("%s, %s: got paused %t and the reason %q", name, key, d.Paused, d.Reason)
			}
		}
	}
}

// Otherwise "cancel -reason paused" after a restore would cancel the login codes that are being sent.
func TestPause_DoesNotHoldAShortLivedSecretAfterARestore(t *testing.T) {
	t.Parallel()
	f := newSQLiteFixture(t)
	s := newService(f)
	f.Accept("due")
	_, err := s.pauses.Pause(restorePause)
	enginetest.Must(t, err)
	p := f.Rules().Policies.Policy(enginetest.Type)
	p.Data = map[string]policy.Datum{"code": {Secret: true}}
	if d := readByKey(t, s, "due"); d.Paused {
		t.Error("the pause holds the delivery")
	}
}

func readByKey(t *testing.T, s *Service, key string) notifier.DeliveryState {
	t.Helper()
	n, err := s.ByKey(t.Context(), tenant, key)
	enginetest.Must(t, err)
	return n.Deliveries[0]
}
