// Package ledgertest is the conformance suite for ledgers. It tests each transition on
// success, with a failing guard and on retry. It uses a fake clock and never sleeps.
package ledgertest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
)

// Ledger is a ledger under test.
type Ledger interface {
	store.Database
	ExpireContent(ctx context.Context, keep time.Duration) (more bool, err error)
	ListTenants(ctx context.Context) ([]string, error)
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

// Run runs the suite.
func Run(t *testing.T, open Open) {
	t.Helper()
	for _, group := range []struct {
		name string
		rows []row
	}{
		{"accept", acceptRows},
		{"accept and lease", acceptLeaseRows},
		{"lease", leaseRows},
		{"fair leasing", fairnessRows},
		{"renew", renewRows},
		{"permit", permitRows},
		{"complete", completeRows},
		{"return", returnRows},
		{"proof of not sending", unsentRows},
		{"park", parkRows},
		{"retry now", retryRows},
		{"sweep", sweepRows},
		{"cancel", cancelRows},
		{"cancel by an operator", cancelForRows},
		{"expire", expireRows},
		{"redrive", redriveRows},
		{"redrive keys", redriveKeyRows},
		{"resend", resendRows},
		{"bulk", bulkRows},
		{"erasure", erasureRows},
		{"short-lived secrets", secretRows},
		{"entity", entityRows},
		{"fan-out", fanoutRows},
		{"route", routeRows},
		{"route restart", routeRestartRows},
		{"route outcome", routeOutcomeRows()},
		{"resolve", resolveRows},
		{"resolve after a restore", lostSendRows},
		{"pause", pauseRows},
		{"pause matching", pauseMatchRows},
		{"suppression", suppressionRows},
		{"opt-outs reported by providers", optOutRows},
		{"consent", consentRows},
		{"late reports", evidenceRows},
		{"lookups", lookupCandidateRows},
		{"receipt", receiptRows},
		{"events", eventRows},
		{"failover", failoverRows},
		{"frequency cap usage", spentRows},
		{"read", readRows},
		{"search", searchRows},
		{"search in large batches", largeBatchRows},
		{"search property", searchPropertyRows},
		{"search for several states", severalStatesRows},
		{"search by possibility", possibilityRows},
		{"usage", usageRows},
		{"dashboard counts", tallyRows},
		{"needs attention", unresolvedRows},
		{"content", contentRows},
		{"dictionaries", dictionaryRows},
		{"probe", probeRows},
		{"attachments", attachmentRows},
		{"transcripts", transcriptRows},
		{"changes", changeRows},
		{"region", regionRows},
		{"journal changes", unjournaledRows},
		{"journal merges", mergeRows},
		{"journal repairs", repairRows()},
		{"property", propertyRows},
	} {
		t.Run(group.name, func(t *testing.T) {
			t.Parallel()
			for _, r := range group.rows {
				t.Run(r.name, func(t *testing.T) {
					t.Parallel()
					w := newWorld(t, open)
					r.test(w)
					for _, wrong := range w.l.Check(context.Background()) {
						t.Errorf("check: %s", wrong)
					}
				})
			}
		})
	}
}
