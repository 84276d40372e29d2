// Package addressee relates addresses to deliveries and tenants, for both ledgers.
package addressee

import "github.com/notifier/notifier"

// Addressee is the recipient and address of a delivery. Both are empty after erasure.
type Addressee struct {
	Delivery           notifier.DeliveryID
	Type               string
	Recipient, Address string
	// Copy is true for a cc or bcc address, which is not the recipient's own.
	Copy bool
}
