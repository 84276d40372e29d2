package account

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Webhook and Web Push addresses name their own servers (origins), which fail independently.
// Each origin therefore has its own circuit breaker and concurrency limit; see origin.go.
// The account's breaker handles failures that affect all origins, such as a local network
// outage.

// originsKept limits the number of tracked origins. A healthy origin is evicted once it has
// no calls or backlog. At the limit, the idle origin with the oldest failure is evicted and
// loses its failure history.
const originsKept = 1024

// activeOriginWindow is how long after a call findTotalOutage treats its origin as active.
const lately = time.Minute

// Visit tracks one attempt against the limits of its origin. The engine passes it to Enter
// before the attempt and to Leave afterwards.
type Visit struct {
	// Origin is the destination server, or "" for an account with a single provider.
	Origin string
	// Repeats is true for a send_first delivery. It tolerates retries, so it is preferred as a
	// probe.
	Repeats bool

	// o is nil if the origin is not tracked or the delivery was deferred immediately.
	o *origin
	// admitted is true once the attempt may call. waits is true while Await has yet to decide.
	in, waits bool
	// why and after are the reason and delay of a deferral.
	why   notifier.Reason
	after time.Duration
	// probe is true if the attempt tests the origin's open breaker.
	probe bool
	// failing is true if PutOffShut found that the origin's latest call had failed.
	failing bool
	// conclusive is true if the call showed whether the origin works, and healthy is true if it
	// does.
	heard, well bool
	took        time.Duration
}

// Begin records the start of the provider call. Account.Learn records its end.
func (v *Visit) Begin() {
	if v.o != nil {
		v.o.begin(time.Now())
	}
}

// Probes reports whether the attempt tests its origin's open breaker.
func (v *Visit) Probes() bool { return v.probe }

// PutOff reports whether the delivery must be deferred, because it was not admitted or its
// origin's breaker has opened since.
func (v *Visit) PutOff() bool { return v.after > 0 || v.o != nil && !v.probe && v.o.shut.Load() }

// Failing reports whether the origin's latest call had failed when PutOffShut checked it.
func (v *Visit) Failing() bool { return v.failing }

// origins tracks an account's origins that have failures, calls in flight or a backlog. It
// is guarded by Account.mu.
type origins struct {
	// failureThreshold and probeInterval are Limits.BreakAfter and Limits.ProbeEvery. slots is the
	// account's concurrency limit, and slowOriginSlots is the limit for a slow origin.
	after, share, slots int
	every               time.Duration
	known               map[string]*origin
	// run identifies the current streak of failures, which any healthy call ends. Each origin
	// counts towards the account's breaker once per streak.
	run uint64
	// lastHealthyOrigin and lastHealthyAt identify the latest healthy call. otherHealthyAt is the
	// time of the latest healthy call to any other origin.
	wellBy           string
	wellAt, othersAt time.Time
}

func newOrigins(l Limits) *origins {
	if !l.ManyOrigins {
		return nil
	}
	return &origins{after: l.BreakAfter, every: l.ProbeEvery, share: max(1, l.MaxInFlight/4), slots: l.MaxInFlight, known: map[string]*origin{}, run: 1}
}

// Enter applies the per-origin limits to attempts that hold a slot. Each attempt must then
// call Await. If Visit.PutOff is true afterwards, the engine requeues the delivery with the
// delay that Wait returns.
func (a *Account) Enter(all ...*Visit) {
	if a.origins == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	for _, v := range all {
		a.origins.enter(v, now)
	}
}

func (s *origins) enter(v *Visit, now time.Time) {
	if v.Origin == "" {
		return
	}
	o := s.known[v.Origin]
	if o == nil {
		if len(s.known) >= originsKept {
			return // the origin is tracked only if this call fails
		}
		o = &origin{name: v.Origin, born: now}
		s.known[v.Origin] = o
	}
	if v.waits = s.decide(o, v, now, true); v.waits || v.in {
		v.o = o
		o.visits++
	}
}

// decide admits or defers v. If patient is true, it may instead return true to wait for the
// origin's calls in flight, because a healthy server usually responds quickly.
func (s *origins) decide(o *origin, v *Visit, now time.Time, patient bool) (waits bool) {
	most := o.most(s, now)
	switch {
	case !o.admits(v, now):
		v.why, v.after = o.why, o.untilProbe(v, now)
		return false
	case o.shut.Load():
		v.probe = true
		o.probing, o.probeBegan, o.next, o.safer = true, now, false, false
	case o.calls < most:
	case !patient || o.proved(now) || o.silent(now) >= awaitAnswer:
		v.why, v.after = notifier.ReasonDue, o.untilRoom(most, now)
		return false
	default:
		return true
	}
	v.in, o.calledAt = true, now
	o.calls++
	return false
}

// Await blocks until v is admitted or deferred. The duration argument limits the wait.
func (a *Account) Await(v *Visit, has time.Duration) {
	for began := time.Now(); v.waits; {
		a.mu.Lock()
		now := time.Now()
		v.waits = a.origins.decide(v.o, v, now, now.Sub(began) < min(awaitMost, has))
		if !v.waits {
			a.mu.Unlock()
			return
		}
		if v.o.news == nil {
			v.o.news = make(chan struct{})
		}
		news, left := v.o.news, min(awaitAnswer-v.o.silent(now), has-now.Sub(began))
		a.mu.Unlock()
		select {
		case <-news:
		case <-time.After(left):
		}
	}
}

// PutOffShut defers the deliveries that their origin's breaker blocks. It does not admit the
// others, which remain candidates for the account's probe.
func (a *Account) PutOffShut(all ...*Visit) {
	if a.origins == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	for _, v := range all {
		o := a.origins.known[v.Origin]
		if o == nil {
			continue
		}
		if v.failing = o.row.Load() > 0; !o.admits(v, now) {
			v.why, v.after = o.why, o.untilProbe(v, now)
		}
	}
}

// Wait returns the reason and delay with which to requeue a deferred delivery. It does not
// block.
func (a *Account) Wait(v *Visit) (why notifier.Reason, after time.Duration) {
	if v.after > 0 {
		return v.why, v.after
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if v.o == nil || v.o.admits(v, now) {
		return notifier.ReasonDue, 0
	}
	return v.o.why, v.o.untilProbe(v, now)
}

// Leave frees a finished attempt's slot and evicts its origin if that is healthy and idle. v
// is nil if the slot was never used.
func (a *Account) Leave(lane notifier.Priority, v *Visit) {
	a.mu.Lock()
	if a.origins != nil && v != nil {
		now := time.Now()
		a.origins.leave(v, now)
		a.forgetIfIdle(v.o, now)
	}
	a.used[lane]--
	known := len(a.due) > 0
	a.mu.Unlock()
	if known {
		a.wake()
	}
}

func (s *origins) leave(v *Visit, now time.Time) {
	if v.well {
		if v.Origin != s.wellBy {
			s.wellBy, s.othersAt = v.Origin, s.wellAt
		}
		s.wellAt = now
	}
	o := v.o
	if o == nil {
		return
	}
	o.visits--
	if v.in {
		o.calls--
		o.end(v, now)
	}
}

// forgetIfIdle evicts a healthy origin that has no attempts. An origin with deferred
// deliveries is kept until they are retried, so that they do not start at the low
// concurrency limit of a new origin. The caller holds a.mu.
func (a *Account) forgetIfIdle(o *origin, now time.Time) {
	switch {
	case o == nil || o.visits > 0 || o.row.Load() > 0 || a.origins.known[o.name] != o:
	case !now.Before(o.backlogUntil):
		delete(a.origins.known, o.name)
	case o.expiry == nil:
		o.expiry = time.AfterFunc(o.backlogUntil.Sub(now), func() {
			a.mu.Lock()
			defer a.mu.Unlock()
			o.expiry = nil
			a.forgetIfIdle(o, time.Now())
		})
	}
}

// learnOrigin updates the origin from a call's result and returns the judgement for the
// account's breaker, which ignores repeated failures of one origin. It takes no lock while
// calls succeed; Leave does the remaining bookkeeping.
func (a *Account) learnOrigin(c *Call, says judgement, res *channels.Result, now time.Time, told *Verdict) judgement {
	v := c.Visit
	if v.o != nil {
		v.o.hear(now)
	}
	if says == saysNothing || says == saysWell && !c.Left {
		return saysNothing // the call did not test the origin
	}
	v.heard, v.well, v.took = true, says == saysWell, now.Sub(c.Began)
	if v.well && (v.o == nil || v.o.row.Load() == 0) && a.breaker.row.Load() == 0 {
		return says
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if v.well {
		a.origins.run++
		told.OriginClosed = v.o != nil && v.o.mend(v)
		return says
	}
	if says, told.OriginOpened = a.origins.fault(v, res, now); c.Probe {
		return saysFault
	}
	return says
}

// fault records a failed call and, if that opens the origin's breaker, returns the reason.
// An origin counts towards the account's breaker once per streak of failures, and never
// while its own breaker is open. Otherwise one dead server could block the account when
// traffic is low.
func (s *origins) fault(v *Visit, res *channels.Result, now time.Time) (says judgement, opened notifier.Reason) {
	o := v.o
	if o == nil {
		if o = s.remember(v.Origin, now); o == nil {
			return saysFault, notifier.ReasonNone
		}
	}
	if o.shut.Load() {
		if v.probe {
			o.shutBy(v, res, s.every, now)
		}
		return saysNothing, notifier.ReasonNone
	}
	if o.run != s.run {
		o.run, says = s.run, saysFault
	}
	o.failedAt = now
	defer o.tell()
	if n := int(o.row.Add(1)); s.after > 0 && n >= s.after {
		o.shutBy(v, res, s.every, now)
		opened = o.why
	}
	return says, opened
}

// remember starts tracking a failing origin, evicting another if necessary. It returns nil
// if the table is full and every tracked origin has attempts in progress.
func (s *origins) remember(name string, now time.Time) *origin {
	if o := s.known[name]; o != nil || name == "" {
		return o
	}
	if len(s.known) >= originsKept {
		var oldest *origin
		for _, o := range s.known {
			if o.visits == 0 && (oldest == nil || o.failedAt.Before(oldest.failedAt)) {
				oldest = o
			}
		}
		if oldest == nil {
			return nil
		}
		delete(s.known, oldest.name)
	}
	o := &origin{name: name, calledAt: now, born: now}
	s.known[name] = o
	return o
}

// shutOrigins returns the reason and start of an outage in which every active origin's
// breaker is open. It returns ReasonNone if there is no such outage.
func (a *Account) shutOrigins(now time.Time) (why notifier.Reason, since time.Time) {
	if a.origins == nil {
		return notifier.ReasonNone, time.Time{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if o := a.origins.allShut(now); o != nil {
		return o.why, o.since
	}
	return notifier.ReasonNone, time.Time{}
}

// allShut returns the origin whose breaker opened last if every recently called origin has
// an open breaker, and nil otherwise. Without recent calls, it checks the origin that last
// responded, so that one dead server does not look like an outage when traffic is low.
func (s *origins) allShut(now time.Time) (last *origin) {
	called := false
	for _, o := range s.known {
		recent := o.calls > 0 || now.Sub(o.calledAt) < lately
		if !o.shut.Load() {
			if recent {
				return nil
			}
			continue
		}
		called = called || recent
		if last == nil || o.since.After(last.since) {
			last = o
		}
	}
	wellByShut := s.known[s.wellBy] != nil && s.known[s.wellBy].shut.Load()
	switch {
	case now.Sub(s.othersAt) < lately, now.Sub(s.wellAt) < lately && !wellByShut:
		return nil
	case called, wellByShut, s.wellAt.IsZero():
		return last
	}
	return nil
}
