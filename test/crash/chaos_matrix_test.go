package crash

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
)

// The faults of the chaos matrix, which runs on several nodes with Postgres and Redis.
const (
	chaosKilledBefore   = "killed before"
	chaosKilledAfter    = "killed after"
	chaosPaused         = "paused past its lease"
	chaosProviderLost   = "provider reply lost"
	chaosRedisLost      = "redis reply lost"
	chaosPostgresLost   = "postgres reply lost"
	chaosCommitLost     = "commit reply lost"
	chaosRedisFlushed   = "redis flushed"
	chaosRedisEmpty     = "redis killed, back empty"
	chaosRedisFailover  = "redis failed over, newest lost"
	chaosPostgresKilled = "postgres killed, back"
)

var (
	chaosSteps  = [...]string{"accept", "lease", "claim", "caps", "permit", "call", "tombstone", "complete"}
	chaosFaults = [...]string{chaosKilledBefore, chaosKilledAfter, chaosPaused, chaosProviderLost, chaosRedisLost, chaosPostgresLost,
		chaosCommitLost, chaosRedisFlushed, chaosRedisEmpty, chaosRedisFailover, chaosPostgresKilled}
)

// chaosCell is one row of the chaos matrix: the final result of a delivery after one fault at one step, once
// any suspended node has resumed.
type chaosCell struct {
	order notifier.Order
	step  string
	fault string
	// none, if set, explains why this fault cannot occur at this step.
	none string
	// effects is the number of requests that took effect at the provider.
	effects int
	state   notifier.State
}

func (c *chaosCell) countLost() int {
	if c.effects == 0 {
		return 1
	}
	return 0
}

func (c *chaosCell) countDuplicates() int { return max(0, c.effects-1) }

func (c *chaosCell) String() string {
	row := fmt.Sprintf("%-11s %-9s %-30s →", c.order, c.step, c.fault)
	if c.none != "" {
		return row + " n/a: " + c.none
	}
	return fmt.Sprintf("%s effects %d, lost %d, repeated %d; %s", row, c.effects, c.countLost(), c.countDuplicates(), c.state)
}

// chaosExceptions lists the cells that do not end as sent with exactly one effect. In each, the fault strikes after
// the provider call is authorized and before its outcome is stored: either a node is down for longer than its lease,
// or a response is lost.
var chaosExceptions = map[string]chaosCell{
	// Under claim_first, the permit is stored, so the ledger cannot tell whether the request was sent.
	"claim_first permit killed after":        {effects: 0, state: notifier.StateUnknown},
	"claim_first call killed before":         {effects: 0, state: notifier.StateUnknown},
	"claim_first call killed after":          {effects: 1, state: notifier.StateUnknown},
	"claim_first complete killed before":     {effects: 1, state: notifier.StateUnknown},
	"claim_first call provider reply lost":   {effects: 1, state: notifier.StateUnknown},
	"claim_first call paused past its lease": {effects: 0, state: notifier.StateUnknown},
	// send_first resends, because nothing records the first send.
	"send_first call killed after":               {effects: 2, state: notifier.StateSent},
	"send_first tombstone killed before":         {effects: 2, state: notifier.StateSent},
	"send_first call provider reply lost":        {effects: 2, state: notifier.StateSent},
	"send_first tombstone paused past its lease": {effects: 2, state: notifier.StateSent},
}

// chaosCells returns the whole matrix, including the impossible cells.
func chaosCells() []chaosCell {
	var out []chaosCell
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		for _, step := range chaosSteps {
			for _, fault := range chaosFaults {
				c := chaosCell{order: order, step: step, fault: fault, none: whyImpossible(order, step, fault), effects: 1, state: notifier.StateSent}
				if x, ok := chaosExceptions[fmt.Sprintf("%s %s %s", order, step, fault)]; ok {
					c.effects, c.state = x.effects, x.state
				}
				if c.none != "" {
					c.effects, c.state = 0, ""
				}
				out = append(out, c)
			}
		}
	}
	return out
}

// whyImpossible explains why a fault cannot occur at a step, or returns "" if it can.
func whyImpossible(order notifier.Order, step, fault string) string {
	if step == "permit" && order == notifier.OrderSendFirst {
		return noPermit
	}
	isOneOf := func(steps ...string) bool { return slices.Contains(steps, step) }
	switch {
	case fault == chaosProviderLost && !isOneOf("call"):
		return "only the call contacts the provider"
	case fault == chaosRedisLost && !isOneOf("claim", "caps", "permit", "tombstone"):
		return "this step does not use Redis"
	case fault == chaosPostgresLost && !isOneOf("accept", "lease", "permit", "complete"):
		return "this step does not use Postgres"
	case fault == chaosCommitLost && !isOneOf("complete"):
		return "this step is a single statement"
	}
	return ""
}
