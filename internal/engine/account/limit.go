package account

import "time"

const (
	// raiseInterval is how long a lowered limit must hold without a refusal before it is raised.
	raiseInterval = time.Second
	// limitLifetime is how long a lowered limit that is not reached remains in force.
	limitLifetime = time.Minute
)

// adaptiveLimit is a concurrency limit that is learned from a provider's refusals. The zero
// value imposes no limit. It is guarded by Account.mu.
type adaptiveLimit struct {
	// limit is zero unless a refusal has lowered it. step is the size of the next increase.
	limit, step int
	changedAt   time.Time
}

func (l *adaptiveLimit) isLowered() bool { return l.limit > 0 }

// apply returns the effective limit, given the configured one.
func (l *adaptiveLimit) apply(configured int) int {
	if l.isLowered() {
		return min(l.limit, configured)
	}
	return configured
}

// lower handles a call that was refused while others were in flight.
func (l *adaptiveLimit) lower(others, configured int, now time.Time) {
	if others > 0 {
		l.limit, l.step, l.changedAt = l.apply(min(others, configured)), 1, now
	}
}

// expire removes a limit that has not changed for limitLifetime.
func (l *adaptiveLimit) expire(now time.Time) {
	if l.isLowered() && now.Sub(l.changedAt) >= limitLifetime {
		*l = adaptiveLimit{}
	}
}

// raise handles the end of an attempt, at which used slots were taken, including its own. The
// limit grows only while it is reached, because unused capacity proves nothing.
func (l *adaptiveLimit) raise(used, configured int, now time.Time) {
	if !l.isLowered() || used < l.limit || now.Sub(l.changedAt) < raiseInterval {
		return
	}
	l.limit, l.step, l.changedAt = l.limit+l.step, 2*l.step, now
	if l.limit >= configured {
		*l = adaptiveLimit{}
	}
}

// BeginCall records the start of a provider call. Learn records its end.
func (a *Account) BeginCall() { a.calls.Add(1) }

// Limit returns the account's current and configured concurrency limits.
func (a *Account) Limit() (current, configured int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.learned.expire(time.Now())
	return a.learned.apply(a.slots), a.slots
}

// lowerLimit handles a call that was refused for exceeding the provider's concurrency. It lowers
// the limit of the call's origin, if it has one, or else of the account. others counts the
// account's other calls in flight. It reports whether any competed with this call.
func (a *Account) lowerLimit(v *Visit, others int, now time.Time) (competed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.origins == nil:
		a.learned.lower(others, a.slots, now)
	case v == nil || v.o == nil:
		return false
	default:
		others = int(v.o.callsInFlight.Load()) - 1
		v.o.learned.lower(others, a.slots, now)
		if keep := now.Add(activeOriginWindow); keep.After(v.o.backlogUntil) { // an evicted origin loses its limit
			v.o.backlogUntil = keep
		}
	}
	return others > 0
}
