// Package ledgertest is the conformance suite for ledgers. It tests each transition on
// success, with a failing guard and on retry. It uses a fake clock and never sleeps.
package ledgertest

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/ledger"
)

// Ledger is a ledger under test. It includes all optional interfaces except Timekeeper
// and Marker.
type Ledger interface {
	ledger.Ledger
	// Check describes each violated ledger invariant, or returns nil. It scans the
	// whole ledger and is meant for tests and reconciliation.
	Check(ctx context.Context) []string
}

// Open opens an empty ledger that uses now as its clock and is closed when the test
// ends.
type Open func(t *testing.T, now func() time.Time) Ledger

// Clock is a manually advanced clock. It is safe for concurrent use.
type Clock struct {
	mu  sync.Mutex
	now time.Time
}

// NewClock returns a clock set to a whole microsecond.
func NewClock() *Clock { return &Clock{now: time.Date(2026, 12, 1, 9, 0, 0, 123456000, time.UTC)} }

// Now returns the clock's time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Add moves the clock by d, which may be negative.
func (c *Clock) Add(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

type row struct {
	name string
	test func(*world)
}

// isBuiltIn reports whether the type of l is declared below this module's ledger package.
func isBuiltIn(l Ledger) bool {
	declaredIn := reflect.Indirect(reflect.ValueOf(l)).Type().PkgPath()
	return strings.HasPrefix(declaredIn, reflect.TypeFor[ledger.Ledger]().PkgPath()+"/")
}

// Run runs the suite. It skips the cases of internal capabilities that a third-party ledger lacks.
func Run(t *testing.T, open Open) {
	t.Helper()
	for _, group := range []struct {
		name string
		rows []row
	}{
		{"accepting notifications", acceptRows},
		{"leasing deliveries to a worker at acceptance", acceptLeaseRows},
		{"leasing queued deliveries to workers", leaseRows},
		{"fair scheduling", fairnessRows},
		{"renewing leases", renewRows},
		{"authorizing the single provider call of an at-most-once delivery", permitRows},
		{"recording final outcomes", completeRows},
		{"requeuing for a retry", returnRows},
		{"proving that an attempt sent nothing", unsentRows},
		{"postponing deliveries that a backup account cannot send", parkRows},
		{"crash recovery", sweepRows},
		{"cancelling", cancelRows},
		{"cancelling by an operator", cancelForRows},
		{"expiry", expireRows},
		{"manual resends", redriveRows},
		{"the idempotency key that a manual resend gives the provider", redriveKeyRows},
		{"bulk operations", bulkRows},
		{"erasing personal data", erasureRows},
		{"versioned notifications about one object, such as an order", entityRows},
		{"mass sends to many recipients", fanoutRows},
		{"falling back to another channel", routeRows},
		{"bounces, resends and fallback channels", routeRestartRows},
		{"whether the next channel is tried", routeOutcomeRows()},
		{"outcomes set by an operator", resolveRows},
		{"pausing delivery", pauseRows},
		{"the suppression list of blocked addresses", suppressionRows},
		{"opt-outs reported by providers", optOutRows},
		{"results reported after the lease expired", evidenceRows},
		{"querying the provider about unknown outcomes", unsettledRows},
		{"delivery receipts from providers", receiptRows},
		{"the feed of delivery events", eventRows},
		{"failover to a backup provider account", failoverRows},
		{"frequency caps on messages per recipient", spentRows},
		{"reading notifications and statistics", readRows},
		{"searching notifications", searchRows},
		{"randomized searches", searchPropertyRows},
		{"dashboard statistics", tallyRows},
		{"the list of failed deliveries for operator review", toSettleRows},
		{"reading stored deliveries", contentRows},
		{"database health check", probeRows},
		{"attachments", attachmentRows},
		{"data residency", regionRows},
		{"randomized operations", propertyRows},
	} {
		t.Run(group.name, func(t *testing.T) {
			t.Parallel()
			for _, r := range group.rows {
				t.Run(r.name, func(t *testing.T) {
					t.Parallel()
					w := newWorld(t, open)
					defer func() {
						if t.Skipped() && isBuiltIn(w.l) {
							t.Errorf("%T is a built-in ledger and must not skip a case", w.l)
						}
					}()
					r.test(w)
					for _, wrong := range w.l.Check(context.Background()) {
						t.Errorf("check: %s", wrong)
					}
				})
			}
		})
	}
}
