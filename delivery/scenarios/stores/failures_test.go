package stores

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// partlyBrokenLedger is writable, but one of its methods fails or hangs while broken is set.
type partlyBrokenLedger struct {
	enginetest.Shared
	method string
	hangs  bool
	broken atomic.Bool
}

func (l *partlyBrokenLedger) install(c *delivery.Config, _ map[string]string) {
	l.Database = c.Ledger.Database()
	c.Ledger = enginestore.NewHandle(l)
}

func (l *partlyBrokenLedger) fault(ctx context.Context, method string) error {
	switch {
	case method != l.method || !l.broken.Load():
		return nil
	case l.hangs:
		<-ctx.Done()
		return ctx.Err()
	}
	return errors.New("lock timeout on db.internal")
}

func (l *partlyBrokenLedger) Lease(ctx context.Context, lane notifier.Lane, n int, o ledger.Owner) ([]ledger.Leased, error) {
	if err := l.fault(ctx, "Lease "+string(lane.Priority)); err != nil {
		return nil, err
	}
	return l.Database.Lease(ctx, lane, n, o)
}

func (l *partlyBrokenLedger) TimedLanes(ctx context.Context) (map[notifier.Lane]time.Time, time.Time, error) {
	if err := l.fault(ctx, "TimedLanes"); err != nil {
		return nil, time.Time{}, err
	}
	return l.Shared.TimedLanes(ctx)
}

func (l *partlyBrokenLedger) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	if err := l.fault(ctx, "Pauses"); err != nil {
		return nil, err
	}
	return l.Database.Pauses(ctx)
}

func (l *partlyBrokenLedger) Permit(ctx context.Context, o ledger.Owner, p []ledger.Permit) ([]bool, error) {
	if err := l.fault(ctx, "Permit"); err != nil {
		return nil, err
	}
	return l.Database.Permit(ctx, o, p)
}

func (l *partlyBrokenLedger) Complete(ctx context.Context, o ledger.Owner, c []ledger.Completion) ([]ledger.WriteResult, error) {
	if err := l.fault(ctx, "Complete"); err != nil {
		return nil, err
	}
	return l.Database.Complete(ctx, o, c)
}

func (l *partlyBrokenLedger) Expire(ctx context.Context, limit int) ([]ledger.Swept, error) {
	if err := l.fault(ctx, "Expire"); err != nil {
		return nil, err
	}
	return l.Database.Expire(ctx, limit)
}

func (l *partlyBrokenLedger) MissingGrants(ctx context.Context) ([]string, error) {
	if l.fault(ctx, "MissingGrants") != nil {
		return []string{"INSERT ON suppression"}, nil
	}
	return nil, nil
}

// A failure on our side degrades the node within 30 seconds, and the report ends with the failure.
func TestDegraded_OurOwnFailures(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		method string
		hangs  bool
		fault  string
	}{
		{"Lease normal", false, "ledger_failing: lease for apns.shop at normal priority has failed"},
		{"Lease normal", true, "ledger_failing: lease for apns.shop at normal priority has failed"},
		{"TimedLanes", true, "ledger_failing: poll for due deliveries"},
		{"Pauses", false, "ledger_failing: pause refresh"},
		{"Permit", false, "ledger_failing: permit write"},
		{"Complete", true, "ledger_failing: outcome write"},
		{"Expire", false, "ledger_failing: sweep"},
		{"MissingGrants", false, "ledger_grants: the node's role lacks INSERT ON suppression"},
	} {
		t.Run(fmt.Sprint(c.method, " hangs=", c.hangs), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l, reg := &partlyBrokenLedger{method: c.method, hangs: c.hangs}, prometheus.NewRegistry()
				w := deliverytest.NewWorld(t, l.install, deliverytest.WithRegistry(reg),
					deliverytest.WithPolicy("urgent", deliverytest.DefaultPolicies["alert"]+"priority: high\n"))
				l.broken.Store(true)
				later := deliverytest.NewRequest("nudge", "k")
				later.SendAt = time.Now().Add(time.Second) // not leased as part of its accept
				w.Accept(later)
				for i := range 6 { // another lane keeps working, if it can
					w.Accept(deliverytest.NewRequest("urgent", fmt.Sprint(i)))
					<-time.After(5 * time.Second)
				}
				part, _, _ := strings.Cut(c.fault, ":")
				faults := w.Engine.Faults()
				if !slices.Equal(w.ListDegraded(), []string{part}) || len(faults) != 1 || !strings.HasPrefix(faults[0], c.fault) || strings.Contains(faults[0], "db.internal") {
					t.Errorf("got %q with the faults %q, want %q without the error", w.ListDegraded(), faults, c.fault)
				}
				l.broken.Store(false)
				<-time.After(20 * time.Second)
				if got := w.ListDegraded(); len(got) > 0 {
					t.Errorf("after the failure: got %q", got)
				}
			})
		})
	}
}
