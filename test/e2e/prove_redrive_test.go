package e2e

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/notifier/notifier"
)

// wasRedriven reports whether an operator redrove d.
func wasRedriven(d notifier.DeliveryState) bool {
	return slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActRedrive })
}

// redriveAbandoned redrives each notification that reached an attempt limit without arriving. It leaves any
// other loss for verify to report.
func (p *proof) redriveAbandoned() {
	effects := p.countEffectsByDelivery()
	arrived := func(d notifier.DeliveryState) bool { return effects[d.ID.String()] > 0 }
	abandoned := map[string]int{}
	for _, n := range p.readAll(p.nodes[0].url()) {
		if slices.ContainsFunc(n.Deliveries, arrived) {
			continue
		}
		for _, d := range slices.Backward(n.Deliveries) {
			if d.Reason == notifier.ReasonAttemptsUsed || d.Reason == notifier.ReasonUnknownsUsed {
				abandoned[fmt.Sprintf("%s %s %s after %s", n.Order, d.Channel, d.Reason, unknownReasons(d))]++
				p.sendOperatorRequest("final redrive", http.MethodPost, "/v1/deliveries/"+d.ID.String()+"/redrive", []byte("{}"))
				break
			}
		}
	}
	p.t.Logf("reached an attempt limit without arriving: %v", abandoned)
}

// unknownReasons returns the reason of each attempt of d that had an unknown outcome.
func unknownReasons(d notifier.DeliveryState) (reasons []notifier.Reason) {
	for _, a := range d.Attempts {
		if a.Outcome == notifier.OutcomeUnknown.String() && !a.Late {
			reasons = append(reasons, a.Reason)
		}
	}
	return reasons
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
