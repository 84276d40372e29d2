package crash

import (
	"fmt"
	"strings"

	"github.com/notifier/notifier"
)

// The faults of the crash matrix.
const (
	killedBefore = "killed before"
	killedAfter  = "killed after"
	// replyLost means that the provider accepts the message but its response is lost. At steps after the
	// call, the process is also killed before the step.
	replyLost = "reply lost"
)

var crashFaults = [...]string{killedBefore, killedAfter, replyLost}

// crashCell is one row of the crash matrix: the final result of a delivery after one fault at one step.
type crashCell struct {
	order notifier.Order
	step  string
	fault string
	// none, if set, explains why this fault cannot occur at this step. The fields below are then empty.
	none string

	effects  int // requests that took effect at the provider
	state    notifier.State
	reason   notifier.Reason
	possible int // the delivery's possible_effects field
	// timeline lists the attempts as "fence outcome reason".
	timeline []string
}

const (
	beforeTheCall    = "the provider has not been called yet"
	noPermit         = "send_first needs no permit"
	noRouteTombstone = "send_first has no route tombstone"
)

// crashMatrix holds the expected result of every fault at every step.
//
// A kill before the accept commit stores nothing, and the client retries. A kill between then and the call
// leaves an expired lease. claim_first has no permit yet, which proves that nothing was sent, while
// send_first must count a possible effect. After the permit, claim_first ends as unknown whether or not the
// provider was reached, and send_first resends until an outcome is recorded.
//
// The admit rows send a versioned message. The route and advance rows send a push with an email fallback, and
// show the attempts of both hops and the state of the last hop that was tried. In the advance rows, the push
// token is invalid unless the row loses the response.
var crashMatrix = func() []crashCell {
	const cf, sf = notifier.OrderClaimFirst, notifier.OrderSendFirst
	const sent, unknown = notifier.StateSent, notifier.StateUnknown
	const none, lost, worker = notifier.ReasonNone, notifier.ReasonReplyLost, notifier.ReasonWorkerLost
	once := []string{"1 sent"}
	unsentOnce := []string{"1 not_sent lease_lapsed", "2 sent"}
	lapsedOnce := []string{"1 unknown lease_lapsed", "2 sent"}
	permitLapsed := []string{"1 unknown worker_lost"}
	lostOnce := []string{"1 unknown reply_lost"}
	fellBack := []string{"1 invalid_address invalid_address", "1 sent"}
	return []crashCell{
		{order: cf, step: "accept", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: cf, step: "accept", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "accept", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "lease", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: cf, step: "lease", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "lease", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "admit", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "admit", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "admit", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "claim", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "claim", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "claim", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "route", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "route", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "route", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "caps", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "caps", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "caps", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "permit", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: unsentOnce},
		{order: cf, step: "permit", fault: killedAfter, effects: 0, state: unknown, reason: worker, possible: 1, timeline: permitLapsed},
		{order: cf, step: "permit", fault: replyLost, none: beforeTheCall},
		{order: cf, step: "call", fault: killedBefore, effects: 0, state: unknown, reason: worker, possible: 1, timeline: permitLapsed},
		{order: cf, step: "call", fault: killedAfter, effects: 1, state: unknown, reason: worker, possible: 1, timeline: permitLapsed},
		{order: cf, step: "call", fault: replyLost, effects: 1, state: unknown, reason: lost, possible: 1, timeline: lostOnce},
		{order: cf, step: "complete", fault: killedBefore, effects: 1, state: unknown, reason: worker, possible: 1, timeline: permitLapsed},
		{order: cf, step: "complete", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: cf, step: "complete", fault: replyLost, effects: 1, state: unknown, reason: worker, possible: 1, timeline: permitLapsed},
		{order: cf, step: "tombstone", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: cf, step: "tombstone", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: cf, step: "tombstone", fault: replyLost, effects: 1, state: unknown, reason: lost, possible: 1, timeline: lostOnce},
		{order: cf, step: "advance", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: fellBack},
		{order: cf, step: "advance", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: fellBack},
		{order: cf, step: "advance", fault: replyLost, effects: 1, state: unknown, reason: lost, possible: 1, timeline: lostOnce},

		{order: sf, step: "accept", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: sf, step: "accept", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "accept", fault: replyLost, none: beforeTheCall},
		{order: sf, step: "lease", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		{order: sf, step: "lease", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "lease", fault: replyLost, none: beforeTheCall},
		{order: sf, step: "admit", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "admit", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "admit", fault: replyLost, none: beforeTheCall},
		{order: sf, step: "claim", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "claim", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "claim", fault: replyLost, none: beforeTheCall},
		{order: sf, step: "route", fault: killedBefore, none: noRouteTombstone},
		{order: sf, step: "route", fault: killedAfter, none: noRouteTombstone},
		{order: sf, step: "route", fault: replyLost, none: noRouteTombstone},
		{order: sf, step: "caps", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "caps", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "caps", fault: replyLost, none: beforeTheCall},
		{order: sf, step: "permit", fault: killedBefore, none: noPermit},
		{order: sf, step: "permit", fault: killedAfter, none: noPermit},
		{order: sf, step: "permit", fault: replyLost, none: noPermit},
		{order: sf, step: "call", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "call", fault: killedAfter, effects: 2, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "call", fault: replyLost, effects: 2, state: sent, reason: none, possible: 2,
			timeline: []string{"1 unknown reply_lost", "2 sent"}},
		{order: sf, step: "complete", fault: killedBefore, effects: 2, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "complete", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: once},
		// The worker died before it could record the lost response.
		{order: sf, step: "complete", fault: replyLost, effects: 2, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		// send_first writes the tombstone before the outcome, and an in-process tombstone dies with the
		// process.
		{order: sf, step: "tombstone", fault: killedBefore, effects: 2, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		{order: sf, step: "tombstone", fault: killedAfter, effects: 2, state: sent, reason: none, possible: 2, timeline: lapsedOnce},
		// No tombstone is written after a lost response, so the kill at this step hits the retry.
		{order: sf, step: "tombstone", fault: replyLost, effects: 3, state: sent, reason: none, possible: 3,
			timeline: []string{"1 unknown reply_lost", "2 unknown lease_lapsed", "3 sent"}},
		{order: sf, step: "advance", fault: killedBefore, effects: 1, state: sent, reason: none, possible: 1, timeline: fellBack},
		{order: sf, step: "advance", fault: killedAfter, effects: 1, state: sent, reason: none, possible: 1, timeline: fellBack},
		{order: sf, step: "advance", fault: replyLost, effects: 2, state: sent, reason: none, possible: 2,
			timeline: []string{"1 unknown reply_lost", "2 sent"}},
	}
}()

// faultPoint returns the point at which the process is killed, or "" if it is not.
func (c *crashCell) faultPoint() string {
	switch {
	case c.fault == killedAfter:
		return c.step + ".after"
	case c.fault == replyLost && c.step == "call":
		return ""
	}
	return c.step + ".before"
}

func (c *crashCell) String() string {
	row := fmt.Sprintf("%-11s %-9s %-13s →", c.order, c.step, c.fault)
	if c.none != "" {
		return row + " n/a: " + c.none
	}
	return fmt.Sprintf("%s %d, %s; possible %d; %s", row, c.effects,
		strings.TrimSpace(string(c.state)+" "+string(c.reason)), c.possible, strings.Join(c.timeline, ", "))
}
