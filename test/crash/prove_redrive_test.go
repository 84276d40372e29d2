package crash

import (
	"net/http"
	"slices"

	"github.com/notifier/notifier"
)

// wasRedriven reports whether an operator redrove d.
func wasRedriven(d notifier.DeliveryState) bool {
	return slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActRedrive })
}

// neededRedrive reports whether a notification without a route arrived only because an operator redrove it. In a route, a
// redrive can merely overtake the fallback.
func neededRedrive(n *notifier.Notification, effects map[string]int) bool {
	suffices := func(d notifier.DeliveryState) bool {
		return d.Hop > 0 || d.RedriveOf == (notifier.DeliveryID{}) && effects[d.ID.String()] > 0
	}
	return slices.ContainsFunc(n.Deliveries, wasRedriven) && !slices.ContainsFunc(n.Deliveries, suffices)
}

// redriveAbandoned redrives each claim_first notification that reached its attempt limit without arriving. It leaves any
// other loss for verify to report.
func (p *proof) redriveAbandoned() {
	effects := p.countEffectsByDelivery()
	arrived := func(d notifier.DeliveryState) bool { return effects[d.ID.String()] > 0 }
	abandoned := map[notifier.Channel]int{}
	for _, n := range p.readAll(p.Nodes[0].URL()) {
		if n.Order == notifier.OrderSendFirst || slices.ContainsFunc(n.Deliveries, arrived) {
			continue
		}
		for _, d := range slices.Backward(n.Deliveries) {
			if d.Reason == notifier.ReasonAttemptsUsed {
				abandoned[d.Channel]++
				p.sendOperatorRequest("final redrive", http.MethodPost, "/v1/deliveries/"+d.ID.String()+"/redrive", []byte("{}"))
				break
			}
		}
	}
	p.t.Logf("reached an attempt limit without arriving: %v", abandoned)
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
