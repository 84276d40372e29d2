package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// TicketScan selects the deliveries on a channel that were sent with a provider ID.
type TicketScan struct {
	Channel notifier.Channel
	// Since (inclusive) and Until (exclusive) limit the time of the outcome.
	Since, Until time.Time
	// Except omits the sends of one process.
	Except Owner
	// Before limits the scan to older notifications. Rows must be positive.
	Before notifier.ID
	Rows   int
}

// Ticket is a message that a provider has accepted.
type Ticket struct {
	Delivery                     notifier.DeliveryID
	Account, Address, ProviderID string
	SentAt                       time.Time
	GiveUpAfter                  time.Duration
	// Failure is the reason of a stored failure receipt, if there is one.
	Failure notifier.Reason
}
