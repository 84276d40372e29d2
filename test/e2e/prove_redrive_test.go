package e2e

import (
	"net/http"
	"slices"

	"github.com/notifier/notifier"
)

// reachedAttemptLimit reports whether a send_first delivery ended at a default attempt limit, with a recorded reason.
func reachedAttemptLimit(d notifier.DeliveryState) bool {
	const maxAttempts, lowestMaxUnknown = 8, 3
	if d.Reason == notifier.ReasonNone {
		return false
	}
	if d.State == notifier.StateDead {
		return len(d.Attempts) >= maxAttempts
	}
	return d.State == notifier.StateUnknown && len(d.Attempts) >= lowestMaxUnknown
}

// wasRedriven reports whether an operator redrove d.
func wasRedriven(d notifier.DeliveryState) bool {
	return slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActRedrive })
}

// redriveAbandoned redrives each send_first notification that reached an attempt limit without arriving. It leaves any
// other loss for verify to report.
func (p *proof) redriveAbandoned() {
	effects := p.countEffectsByDelivery()
	arrived := func(d notifier.DeliveryState) bool { return effects[d.ID.String()] > 0 }
	for _, n := range p.readAll(p.nodes[0].url()) {
		if n.Order != notifier.OrderSendFirst || slices.ContainsFunc(n.Deliveries, arrived) {
			continue
		}
		for _, d := range slices.Backward(n.Deliveries) {
			if reachedAttemptLimit(d) {
				p.t.Logf("redriving %s of type %s: %s (%s) after %d attempts", d.ID, n.Type, d.State, d.Reason, len(d.Attempts))
				p.sendOperatorRequest("final redrive", http.MethodPost, "/v1/deliveries/"+d.ID.String()+"/redrive", nil)
				break
			}
		}
	}
}

// countEffectsByDelivery returns how many messages arrived for each delivery ID.
func (p *proof) countEffectsByDelivery() map[string]int {
	effects := map[string]int{}
	for _, e := range slices.Concat(p.primary.Effects(), p.sim.Effects()) {
		if e.TookEffect {
			effects[e.Delivery]++
		}
	}
	return effects
}
