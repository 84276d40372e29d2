package store

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
)

// Operation is a use of the ledger that deliveries depend on. Its value names it in /readyz and the log.
type Operation string

// The operations that Failures tracks.
const (
	OpLease        Operation = "lease"
	OpPoll         Operation = "poll for due deliveries"
	OpPauses       Operation = "pause refresh"
	OpCapPause     Operation = "pause by a frequency cap"
	OpPermit       Operation = "permit write"
	OpOutcome      Operation = "outcome write"
	OpSweep        Operation = "sweep"
	OpRoute        Operation = "route update"
	OpDueRoutes    Operation = "poll for due routes"
	OpUnpark       Operation = "release of parked deliveries"
	OpNotification Operation = "notification read"
	OpVersion      Operation = "version check"
	OpAttachments  Operation = "attachment read"
)

const (
	// failingAfter is how long an operation must fail without a success before it is reported.
	// Two consecutive timeouts are enough.
	failingAfter = Timeout
	// forgetAfter ends the report of an operation that is no longer attempted, for example
	// because its deliveries expired.
	forgetAfter = time.Minute
)

// Failures detects operations that keep failing although the ledger is writable, for example
// because a table is locked or a query is too slow. It is safe for concurrent use.
type Failures struct {
	log *slog.Logger
	// tracking is false while streaks is empty, so that a success normally takes no lock.
	tracking atomic.Bool
	mu       sync.Mutex
	streaks  map[task]streak
}

// task is an operation on one lane. The lane is zero for all operations but OpLease.
type task struct {
	op   Operation
	lane notifier.Lane
}

func (t task) String() string {
	if t.op != OpLease {
		return string(t.op)
	}
	return fmt.Sprintf("%s for %s.%s at %s priority", t.op, t.lane.Channel, t.lane.Account, t.lane.Priority)
}

// streak holds the times of the first and last failure since the last success.
type streak struct{ first, last time.Time }

func (s streak) reported() bool { return s.last.Sub(s.first) >= failingAfter }

// Record records the result of an operation.
func (f *Failures) Record(op Operation, err error) { f.record(task{op: op}, err) }

// RecordLease records the result of leasing from a lane. Each lane is tracked separately, so
// that working lanes do not hide a failing one.
func (f *Failures) RecordLease(lane notifier.Lane, err error) { f.record(task{OpLease, lane}, err) }

func (f *Failures) record(t task, err error) {
	if err == nil && !f.tracking.Load() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	before, now := f.streaks[t], time.Now()
	if err == nil {
		if before.reported() {
			f.log.Warn("ledger operation works again", "operation", t.String())
		}
		delete(f.streaks, t)
		return
	}
	s := streak{cmp.Or(before.first, now), now}
	if s.reported() && !before.reported() {
		f.log.Error("ledger operation keeps failing; deliveries are delayed", "operation", t.String(), "err", err)
	}
	f.streaks[t] = s
	f.tracking.Store(true)
}

// prune forgets the operations that have not failed for longer than age.
func (f *Failures) prune(age time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.streaks, func(_ task, s streak) bool { return time.Since(s.last) >= age })
	f.tracking.Store(len(f.streaks) > 0)
}

// Faults describes the operations that keep failing. It omits the errors, because /readyz requires no API key.
func (f *Failures) Faults() (faults []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for t, s := range f.streaks {
		if s.reported() {
			faults = append(faults, fmt.Sprintf("%v has failed for %v; see the log", t, s.last.Sub(s.first).Round(time.Second)))
		}
	}
	slices.Sort(faults)
	return faults
}
