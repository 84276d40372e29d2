package lab

import (
	"context"
	"net/http"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

const (
	// outageMessages is the number of messages per order that the app sends during an outage.
	outageMessages = 3
	// outageProbe is how often the provider is tested during an outage. It is short for interactive use.
	outageProbe = 100 * time.Millisecond
)

// stageOutage makes the provider fail its sends and its live check while the app sends several messages.
func (r *round) stageOutage(ctx context.Context) error {
	outage := simulate.Fault{Channel: "apns", Kind: simulate.FaultStatus, Status: http.StatusServiceUnavailable, Reason: "ServiceUnavailable"}
	if err := r.SetFaults(ctx, outage); err != nil {
		return err
	}
	r.addStep("The provider starts to respond to every request with 503.")
	// claim_first goes first, so that the result includes the cost of discovering the outage.
	for i, m := range r.messages {
		for n := range outageMessages {
			if n > 0 {
				m.switchToNewKey()
			}
			if err := r.submitDuringOutage(ctx, m, orders[i]); err != nil {
				return err
			}
		}
	}
	r.addStep("The app sends the first message. A 503 does not prove that nothing was sent, so the outcome is unknown.")
	r.addStep("The app sends two more messages. The live check also gets a 503, so attempts that could lose or duplicate a message wait in the ledger.")
	r.addStep("The provider recovers. The live check passes, and notifier sends the messages that it kept.")
	return r.SetFaults(ctx)
}

// submitDuringOutage posts a message, and returns once its delivery has finished or waits for the provider.
func (r *round) submitDuringOutage(ctx context.Context, m *message, order notifier.Order) error {
	if _, err := r.submit(ctx, m, false); err != nil {
		return err
	}
	key := m.request.Key
	return r.Until(ctx, key+" finishes or waits for the provider", func() (bool, error) {
		n, err := r.findByKey(ctx, key)
		if n == nil || err != nil {
			return false, err
		}
		if waitsForProvider(&n.Deliveries[0], order) {
			m.kept = append(m.kept, key)
			return true, nil
		}
		return n.State.Finished(), nil
	})
}

// waitsForProvider reports whether a delivery makes no further request until the live check passes.
func waitsForProvider(d *notifier.DeliveryState, order notifier.Order) bool {
	if order == notifier.OrderSendFirst && d.PossibleEffects == 0 {
		return false // a first attempt that has retries ignores the check
	}
	return d.State == notifier.StatePending && d.Reason != notifier.ReasonNone
}
