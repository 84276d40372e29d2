package request

import (
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// isFallback reports whether the policy's channel i repeats an earlier channel with
// another account.
func isFallback(p *policy.Policy, i int) bool {
	return p.Route == policy.RouteFirst &&
		slices.ContainsFunc(p.Channels[:i], func(c policy.Channel) bool { return c.Channel == p.Channels[i].Channel })
}

// fallbackAddresses removes the addresses that a fallback account does not serve: those
// that name their own account, and malformed ones.
func (r *Rules) fallbackAddresses(addresses []addressEntry) []addressEntry {
	return slices.DeleteFunc(addresses, func(a addressEntry) bool {
		return a.Account != "" || r.Kinds[a.channel].CheckAddress(a.Address) != nil
	})
}

func lastHop(all []notifier.Delivery) int {
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].Terms.Hop
}

// clearLastHopDeadline clears GiveUpAfter and AwaitReceipt on the last hop that has an address, which may not be the policy's
// last channel, and lifts the retry limits that only serve a fallback. If that is the only hop, it removes the route.
func clearLastHopDeadline(p *policy.Policy, all []notifier.Delivery) {
	last := lastHop(all)
	if last == 0 {
		return
	}
	for i := range all {
		t := &all[i].Terms
		if t.Hop == last {
			t.GiveUpAfter, t.AwaitReceipt = 0, false
			t.Retry = p.LastHopRetryFor(all[i].Lane.Channel)
		}
		if last == 1 {
			t.Hop = 0
		}
	}
}
