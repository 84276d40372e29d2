package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// stop describes how an attempt ends. A step of an attempt returns nil to let it continue, and otherwise a stop. Only
// [attempt.end] acts on a stop, so a step releases nothing and writes no outcome.
type stop struct {
	// completion moves the delivery to a final state, and requeue schedules another attempt. At most one is set. If
	// neither is, the attempt has lost its lease and writes nothing.
	completion *ledger.Completion
	requeue    *ledger.Return
	// afterWrite is optional.
	afterWrite func()
	// decide, if set, supplies the three fields above. See afterRelease.
	decide func() *stop

	exceptions exception
}

// An exception changes what [attempt.end] releases. Without one, it assumes that nothing was sent: it refunds the caps and
// releases the claim, both before the write, so that the next attempt finds them free.
type exception uint8

const (
	// keepCaps leaves the attempt counted against its frequency caps.
	keepCaps exception = 1 << iota
	// refundAgain repeats the refund after the write.
	refundAgain
	// keepClaim leaves the claim to expire, or to be replaced by a tombstone.
	keepClaim
	// releaseClaimLast holds the claim until the outcome is written, so that no other attempt starts in between.
	releaseClaimLast
)

func (s *stop) with(e exception) *stop {
	s.exceptions |= e
	return s
}

func (s *stop) has(e exception) bool { return s.exceptions&e != 0 }

func finish(c ledger.Completion) *stop { return &stop{completion: &c} }

func finishAs(state notifier.State, reason notifier.Reason) *stop {
	return finish(ledger.Completion{State: state, Reason: reason})
}

func requeue(r ledger.Return) *stop { return &stop{requeue: &r} }

func requeueAfter(delay time.Duration, reason notifier.Reason) *stop {
	return requeue(ledger.Return{Reason: reason, After: delay})
}

func requeueNow() *stop { return requeueAfter(0, notifier.ReasonDue) }

// ledgerErrorDelay is how long a delivery waits after one of its steps could not read the ledger.
const ledgerErrorDelay = time.Second

func requeueForLedger() *stop { return requeueAfter(ledgerErrorDelay, notifier.ReasonLedgerError) }

// afterRelease returns a stop whose write is decided once the caps and the claim are released. Use it if the decision
// waits for the ledger or Redis, because a cap unit that is held meanwhile can suppress another message.
func afterRelease(decide func() *stop) *stop { return &stop{decide: decide} }

// runSteps runs steps in order, until one of them stops the attempt.
func runSteps(ctx context.Context, steps ...func(context.Context) *stop) *stop {
	for _, step := range steps {
		if s := step(ctx); s != nil {
			return s
		}
	}
	return nil
}

// end releases what the attempt holds and writes its outcome. It is called once per attempt.
func (at *attempt) end(ctx context.Context, s *stop) {
	// The refund comes first, because a claim_first attempt needs its claim for it.
	if !s.has(keepCaps) {
		at.capUnits.Refund(ctx, &at.claim)
	}
	if at.mayHoldClaim && !s.has(keepClaim|releaseClaimLast) {
		at.claim.Release(ctx)
	}
	// Crash here: the lease or permit expires, and the sweep requeues or ends the delivery.
	at.writeOutcome(s)
	if s.has(refundAgain) {
		at.capUnits.Refund(ctx, &at.claim)
	}
	if s.has(releaseClaimLast) {
		at.claim.Release(ctx)
	}
	// Until the write, a crash could lose the message of an unused permit.
	at.leavePermitWindow()
}

func (at *attempt) writeOutcome(s *stop) {
	for s.decide != nil {
		s = s.decide()
	}
	if at.call.began() {
		at.faultPoint(completeBefore)
		defer at.faultPoint(completeAfter)
	}
	switch {
	case s.completion != nil:
		at.writeCompletion(*s.completion)
	case s.requeue != nil:
		at.writeReturn(*s.requeue)
	}
	if s.afterWrite != nil {
		s.afterWrite()
	}
}

// withoutCall returns the record of an attempt that ended for reason r before it reached the provider.
func withoutCall(r notifier.Reason) ledger.Attempt {
	return ledger.Attempt{Outcome: notifier.OutcomeNotSent, Reason: r}
}
