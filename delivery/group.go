package delivery

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/coord"
)

// An attempt spends much of its CPU time on waiting for Redis and being woken. So for ordinary attempts that were leased
// together, one goroutine makes those calls ahead of time. Each attempt then runs all steps of its order as usual, and a
// step whose call has already succeeded returns at once.
//
// A group decides nothing, and writes in the same order as a lone attempt. A step repeats any call that was denied or
// failed, and [attempt.end] releases whatever the group has taken.
//
// The renewal after a permit is not made ahead. A node writes one batch of permits at a time, so every account would wait
// for that round trip.

const (
	// minGroup is the size from which a group saves time.
	minGroup = 4
	// maxGroup limits how long the first attempt of a group waits for the others' calls.
	maxGroup = 128
)

// startAttempts is like startAttempt for each attempt.
func (e *Engine) startAttempts(all []*attempt) {
	mayGroup := len(all) >= minGroup && e.coord.CallsAhead()
	var ordinary []*attempt
	for _, at := range all {
		if mayGroup && at.isOrdinary() {
			ordinary = append(ordinary, at)
		} else {
			e.startAttempt(at)
		}
	}
	for group := range slices.Chunk(ordinary, maxGroup) {
		e.inFlight.Add(1)
		e.workers.Go(func() {
			defer e.inFlight.Done()
			e.claimAndSpendAhead(group)
			for _, at := range group {
				e.startAttempt(at)
			}
		})
	}
}

// isOrdinary reports whether an attempt is not urgent, and no step is about to stop or delay it before its caps are spent.
func (at *attempt) isOrdinary() bool {
	l := at.lease
	switch {
	case l.Fence > 1 || l.RedriveOf != notifier.DeliveryID{} || l.Unreadable != nil:
		return false
	case l.Terms.Hop > 0 || l.Terms.Versioned || l.Terms.Attachments:
		return false
	case at.isUrgent() || at.account.HasRateLimit() || account.HasManyOrigins(l.Lane.Channel):
		return false
	case at.needsChoices() || at.needsLiveCheck():
		return false
	}
	return at.precheck(context.Background()) == nil
}

// claimAndSpendAhead makes the calls of acquireClaim and spendCaps for a group.
func (e *Engine) claimAndSpendAhead(group []*attempt) {
	claims := make([]coord.TimedClaim, len(group))
	for i, at := range group {
		at.faultPoint(claimBefore)
		at.mayHoldClaim = true
		claims[i] = coord.TimedClaim{Claim: &at.claim, TTL: at.claimTTL()}
	}
	e.coord.AcquireAhead(claims)
	// Crash here: nothing was sent. The claims expire and the sweep requeues the deliveries.
	units := make([]*coord.CapUnits, 0, len(group))
	for _, at := range group {
		if at.claim.IsAcquiredAhead() {
			at.faultPoint(claimAfter)
			at.faultPoint(capsBefore)
			units = append(units, &at.capUnits)
		}
	}
	e.coord.SpendAhead(units)
	// Crash here: nothing was sent. The frequency caps have counted the messages, as after spendCaps.
	for _, at := range group {
		if at.claim.IsAcquiredAhead() {
			at.faultPoint(capsAfter)
		}
	}
}
