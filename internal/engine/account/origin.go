package account

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

const (
	// longestProbe limits the backoff between probes of an origin. Origins need a backoff
	// because, unlike providers, they may never recover.
	longestProbe = 5 * time.Minute
	// probePatience is how long a due probe is reserved for a send_first delivery.
	probePatience = 5 * time.Second
	// quickCall is the highest average latency at which one origin may use all slots.
	quickCall = time.Second
	// awaitAnswer is how long deliveries hold their slots while waiting for an origin's first
	// response.
	awaitAnswer = 250 * time.Millisecond
	// awaitMost limits the total wait, including the time before the first call starts.
	awaitMost = time.Second
	// timesKept is the number of calls in the moving average of latency.
	timesKept = 256
)

// Deferred deliveries get staggered due times, so that a backlog neither overloads the
// ledger nor takes other origins' slots. Each deferral costs a lease and two writes.
const (
	putOffApart = 10 * time.Millisecond
	// putOffMost limits the period over which due times are staggered. Once it is full, further
	// deliveries get a random time in its second half.
	putOffMost = 5 * time.Minute
	// minSlotDeferral is the shortest deferral for lack of a slot. The longest grows from
	// initialSlotDeferralLimit to maxSlotDeferral while the origin stays congested.
	roomSoon  = 50 * time.Millisecond
	roomFirst = time.Second
	roomMost  = time.Minute
)

// origin holds the circuit breaker and concurrency state of one webhook or Web Push server.
type origin struct {
	name string
	// visits counts the attempts for this origin, and calls counts those admitted, most recently at
	// calledAt. The other attempts wait for the stateChanged channel to close.
	visits, calls int
	calledAt      time.Time
	news          chan struct{}

	// failureStreak counts consecutive failures, the latest at failedAt. streakID is the value of
	// origins.streakID when a failure last counted towards the account's breaker.
	row      atomic.Int32
	run      uint64
	failedAt time.Time

	// breakerOpen is true while the breaker is open. The next two fields record when and why it
	// opened.
	shut  atomic.Bool
	since time.Time
	why   notifier.Reason
	// every is the current probe interval, and probeAt is the earliest time for the next probe.
	every   time.Duration
	probeAt time.Time
	// probing is true while a probe, started at probeBegan, is in flight.
	probing    bool
	probeBegan time.Time
	// settles is the expected duration of a failing probe.
	settles time.Duration
	// probeScheduled is true if a deferred delivery is scheduled to be the next probe.
	// sendFirstProbe is true if that delivery is send_first.
	next, safer bool
	// line is when the last deferred delivery is due.
	line time.Time

	// congestedAt is when deliveries began to be deferred for lack of a slot, and backlogUntil
	// is when all of them should have been retried. The expiry timer then evicts an idle origin.
	congestedAt, backlogUntil time.Time
	expiry                    *time.Timer

	// meanLatency is the average latency of healthy calls, and latencySamples is the sample size.
	takes time.Duration
	ended int
	// callsInFlight counts started calls. lastActivity is when a call last ended or callsInFlight
	// rose from zero, as an offset from createdAt. Only calls are timed, so that a slow ledger does
	// not make the origin appear slow.
	wire  atomic.Int32
	heard atomic.Int64
	born  time.Time
}

// recordCallStart counts a call as in flight until recordCallEnd.
func (o *origin) begin(now time.Time) {
	if o.wire.Load() == 0 {
		o.heard.Store(int64(now.Sub(o.born)))
	}
	o.wire.Add(1)
}

func (o *origin) hear(now time.Time) {
	o.heard.Store(int64(now.Sub(o.born)))
	o.wire.Add(-1)
}

// silent returns how long calls have been in flight without any of them finishing.
func (o *origin) silent(now time.Time) time.Duration {
	if o.wire.Load() == 0 {
		return 0
	}
	return now.Sub(o.born) - time.Duration(o.heard.Load())
}

// tell wakes the attempts that are waiting in Await.
func (o *origin) tell() {
	if o.news != nil {
		close(o.news)
		o.news = nil
	}
}

// admits reports whether the origin's breaker allows v. An open breaker allows one probe per
// interval. It briefly reserves the probe for a send_first delivery, if any is scheduled,
// because a failed claim_first probe may lose its message.
func (o *origin) admits(v *Visit, now time.Time) bool {
	switch {
	case !o.shut.Load():
		return true
	case o.probing || now.Before(o.probeAt):
		return false
	}
	return v.Repeats || !o.safer || !now.Before(o.probeAt.Add(probePatience))
}

// untilProbe returns how long to defer a delivery that the breaker blocked. One delivery is
// scheduled as the next probe, and the rest for after that probe is expected to end.
func (o *origin) untilProbe(v *Visit, now time.Time) time.Duration {
	from := o.probeAt.Add(o.settles)
	switch {
	case o.probing:
		if from = o.probeBegan.Add(o.settles); !from.After(now) {
			from = now.Add(now.Sub(o.probeBegan)) // this probe is slower than expected
		}
	case !now.Before(o.probeAt):
		from = o.probeAt.Add(probePatience)
	case v.Repeats && !o.safer, !o.next:
		o.next, o.safer = true, v.Repeats
		return o.probeAt.Sub(now)
	}
	return o.place(now, from, putOffApart, putOffMost)
}

// place schedules a deferred delivery and returns its delay. The arguments after now are the
// earliest due time, the spacing between deliveries and the maximum length of the schedule.
func (o *origin) place(now, from time.Time, apart, most time.Duration) time.Duration {
	at := o.line.Add(apart)
	if at.Before(from) {
		at = from
	}
	spread := time.Duration(0)
	if end := from.Add(most); at.After(end) {
		at, spread = end, rand.N(most/2)
	}
	o.line = at
	return at.Sub(now) - spread
}

// shutBy opens the origin's breaker, or doubles the probe interval if it is already open.
func (o *origin) shutBy(v *Visit, res *channels.Result, every time.Duration, now time.Time) {
	if o.shut.Load() {
		o.every = min(2*o.every, max(every, longestProbe))
	} else {
		o.every, o.since, o.line = every, now, time.Time{}
	}
	o.why = notifier.ReasonBreaker
	if res.Reason == notifier.ReasonBadCredentials {
		o.why = notifier.ReasonBadCredentials
	}
	o.failedAt, o.probing, o.probeAt = now, false, now.Add(o.every)
	o.settles = max(time.Second, v.took)
	o.shut.Store(true)
}

// mend records a healthy call and reports whether it closed the breaker. Only a probe can
// close the breaker, because other calls began before it opened.
func (o *origin) mend(v *Visit) (closed bool) {
	closed = o.shut.Load()
	if closed && !v.probe {
		return false
	}
	o.row.Store(0)
	o.probing, o.next, o.safer = false, false, false
	o.shut.Store(false)
	o.tell()
	return closed
}

// abandonProbe allows a new probe after the current probe failed to test the origin.
func (o *origin) abandonProbe(now time.Time) {
	o.probing, o.probeAt = false, now.Add(min(probeAgain, o.every))
}

// end records the end of an admitted attempt and wakes the waiting attempts.
func (o *origin) end(v *Visit, now time.Time) {
	if v.probe && !v.heard {
		o.abandonProbe(now)
	}
	if v.well {
		o.ended = min(o.ended+1, timesKept)
		o.takes += (v.took - o.takes) / time.Duration(o.ended)
		if o.takes <= quickCall {
			o.congestedAt = time.Time{}
		}
	}
	o.tell()
}

// lasts estimates the origin's current latency.
func (o *origin) lasts(now time.Time) time.Duration { return max(o.takes, o.silent(now)) }

// proved reports whether the origin has responded before and is neither failing nor stalled.
func (o *origin) proved(now time.Time) bool {
	return o.ended > 0 && o.row.Load() == 0 && o.silent(now) <= max(quickCall, 2*o.takes)
}

// most returns the origin's concurrency limit: all slots if it is fast, or a quarter if it
// is slow. Until it is known to be healthy, it gets no more calls than would open its
// breaker, because each failed claim_first call may lose a message.
func (o *origin) most(s *origins, now time.Time) int {
	switch proved := o.proved(now); {
	case !proved && s.after > 0:
		return min(s.share, max(1, s.after-int(o.row.Load())))
	case proved && o.lasts(now) <= quickCall:
		return s.slots
	}
	return s.share
}

// untilRoom returns how long to defer a delivery when the origin is at its concurrency
// limit. Deliveries become due at twice the rate at which calls finish, so that no slot
// stays empty.
//
// A deferral is stored in the ledger and cannot be shortened when the origin recovers. It is
// therefore limited to how long the congestion has lasted: a brief stall causes a brief
// delay, and the backlog of an origin that stays slow backs off exponentially.
func (o *origin) untilRoom(most int, now time.Time) time.Duration {
	if o.congestedAt.IsZero() || now.After(o.backlogUntil) {
		o.congestedAt = now
	}
	limit := min(max(roomFirst, now.Sub(o.congestedAt)), roomMost)
	lasts := o.lasts(now)
	soonest := min(max(roomSoon, lasts), limit/4)
	after := o.place(now, now.Add(soonest), lasts/time.Duration(2*most), limit-soonest)
	if back := now.Add(after + roomFirst); back.After(o.backlogUntil) {
		o.backlogUntil = back
	}
	return after
}
