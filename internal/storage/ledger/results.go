package ledger

import "github.com/notifier/notifier"

// Cancelled is the result of cancelling one delivery.
type Cancelled struct {
	ID notifier.DeliveryID
	// TooLate is true if an attempt was already in flight, so the message may still arrive
	// but will not be retried. If TooLate is false, State is the delivery's final state.
	TooLate bool
	State   notifier.State
}

// Redriven is the result of a Redrive.
type Redriven struct {
	// ID identifies the new delivery. It is zero if a dry run would have created one.
	ID notifier.DeliveryID
	// Already is true if the failed delivery had been redriven before, so this request
	// created nothing.
	Already bool
	// Maybe counts the attempts of the old delivery that may have arrived.
	Maybe int
}
