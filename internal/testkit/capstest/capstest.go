// Package capstest is the conformance suite for frequency cap stores.
package capstest

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/tools/storeclock"
)

// Caps is the interface that a store must implement.
type Caps interface {
	Spend(ctx context.Context, unit, holder string, caps []caps.Cap) (caps.Decision, error)
	Refund(ctx context.Context, unit, holder string, caps []caps.Cap) error
	Fill(ctx context.Context, c caps.Cap, unit, holder string, at time.Time) error
	FillAll(ctx context.Context, records []caps.Spent) error
}

// Subject is an initially empty store under test.
type Subject struct {
	Caps
	// Pass advances the store's clock by at least the given duration.
	Pass func(time.Duration)
	// Slack is how much less than requested Pass may advance a real server's clock. The suite measures any extra
	// elapsed time itself.
	Slack time.Duration
}

// Frame creates a Subject, runs a test with it and cleans up.
type Frame func(t *testing.T, test func(t *testing.T, s Subject))

// second is the suite's unit of time: long enough to measure on a real server, and short enough to wait for.
const second = 3 * time.Second

// Run runs every test in the suite, each with a new Subject.
func Run(t *testing.T, frame Frame) {
	for _, rule := range rules {
		t.Run(rule.name, func(t *testing.T) {
			t.Parallel()
			frame(t, func(t *testing.T, s Subject) { rule.test(&script{t, s.Caps, storeclock.New(s.Pass, s.Slack)}) })
		})
	}
}

var rules = [...]struct {
	name string
	test func(*script)
}{
	{"Spend_UpToTheLimit", spendUpToTheLimit},
	{"Spend_WindowSlides", spendWindowSlides},
	{"Spend_AllOrNone", spendCountsAllCapsOrNone},
	{"Spend_ReportsLongestDelay", spendReportsLongestDelay},
	{"Spend_RetryCountsOnce", spendRetryCountsOnce},
	{"Spend_RetryUpdatesTime", spendRetryUpdatesTime},
	{"Spend_HoldersShareAUnit", spendHoldersShareAUnit},
	{"Spend_ExpiredUnitIsNew", spendExpiredUnitIsNew},
	{"Spend_IndependentCounters", spendIndependentCounters},
	{"Spend_LoweredLimit", spendLoweredLimit},
	{"Spend_TwoWindowsOfOneScope", spendTwoWindowsOfOneScope},
	{"Spend_TwoWindowsInOneCall", spendTwoWindowsInOneCall},
	{"Spend_NoCaps", spendNoCaps},
	{"Spend_Concurrently", spendConcurrently},
	{"Refund_FreesTheUnit", refundFreesTheUnit},
	{"Refund_LastHolderFrees", refundLastHolderFrees},
	{"Refund_UndoesASpend", refundUndoesASpend},
	{"Refund_UnknownUnitOrHolder", refundUnknownUnitOrHolder},
	{"Refund_OnlyItsCaps", refundOnlyItsCaps},
	{"Fill_CountsFromItsTime", fillCountsFromItsTime},
	{"Fill_BeyondTheLimit", fillBeyondTheLimit},
	{"Fill_GrantsNothing", fillGrantsNothing},
	{"Fill_GrantsNothingOnALargeCap", fillGrantsNothingOnALargeCap},
	{"Fill_AnyOrder", fillAnyOrder},
	{"Fill_Idempotent", fillIdempotent},
	{"Fill_ExpiredOrFuture", fillExpiredOrFuture},
	{"Fill_NeverMovesBack", fillNeverMovesBack},
	{"Fill_NeverMovesAShareBack", fillKeepsHoldersLaterTime},
	{"Fill_Many", fillAllMatchesFill},
	{"Fill_ManyWithInvalidRecord", fillManyWithInvalidRecord},
	{"Random_AgreesWithTheModel", randomAgreesWithTheModel},
	{"RejectsInvalidArguments", rejectsInvalidArguments},
	{"RejectsCancelledContext", rejectsCancelledContext},
}

type script struct {
	*testing.T
	Caps
	*storeclock.Clock
}

// newCap returns a cap on the suite's default counter.
func newCap(n int, window time.Duration) caps.Cap {
	return caps.Cap{Name: "usual", Key: "recipient", Slot: "slot", Limit: n, Window: window}
}

// renameCap returns c with another name and a separate counter.
func renameCap(name string, c caps.Cap) caps.Cap {
	c.Name, c.Key = name, c.Key+"/"+name
	return c
}

func (s *script) mustSpend(unit, holder string, on ...caps.Cap) caps.Decision {
	s.Helper()
	d, err := s.Caps.Spend(s.Context(), unit, holder, on)
	if err != nil {
		s.Fatalf("spend %s by %s: %v", unit, holder, err)
	}
	return d
}

func (s *script) wantGranted(unit, holder string, on ...caps.Cap) {
	s.Helper()
	if d := s.mustSpend(unit, holder, on...); d != (caps.Decision{Granted: true}) {
		s.Fatalf("spend %s by %s: got %+v, want it granted", unit, holder, d)
	}
}

// wantDenied checks that a new send is denied by the cap whose name is by, with a retry delay of after.
func (s *script) wantDenied(by string, after time.Duration, on ...caps.Cap) {
	s.Helper()
	d := s.mustSpend("denied", "h", on...)
	if beside := s.Beside(); d.Granted || d.Denied != by || d.After > after || d.After < after-beside {
		s.Fatalf("got %+v, want it denied by %q for %v (less at most %v)", d, by, after, beside)
	}
}

func (s *script) mustRefund(unit, holder string, on ...caps.Cap) {
	s.Helper()
	if err := s.Caps.Refund(s.Context(), unit, holder, on); err != nil {
		s.Fatalf("refund %s by %s: %v", unit, holder, err)
	}
}

// mustFill uses Fill to record a past send, whose age is ago.
func (s *script) mustFill(c caps.Cap, unit, holder string, ago time.Duration) {
	s.Helper()
	if err := s.Caps.Fill(s.Context(), c, unit, holder, time.Now().Add(-ago)); err != nil {
		s.Fatalf("fill %s by %s: %v", unit, holder, err)
	}
}

// spendExactlyRemaining checks that the cap allows exactly n more sends, and uses them up.
func (s *script) spendExactlyRemaining(n int, on caps.Cap) {
	s.Helper()
	for i := range n {
		s.wantGranted("room"+strconv.Itoa(i), "h", on)
	}
	if d := s.mustSpend("room"+strconv.Itoa(n), "h", on); d.Granted {
		s.Fatalf("there is room for more than %d", n)
	}
}
