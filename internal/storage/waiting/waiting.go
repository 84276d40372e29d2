// Package waiting defines the counts of the deliveries that wait for a provider account.
package waiting

import "time"

// Count is the number of deliveries of one tenant and type that are in flight, or pending for a reason in waitreason.NeedsAccount.
type Count struct {
	Tenant, Type string
	Deliveries   int64
}

// Slow is the number of deliveries of one tenant and type that have long been in flight through one account.
type Slow struct {
	Tenant, Type, Channel, Account string
	Deliveries                     int64
	// Since is when the oldest of their attempts was leased.
	Since time.Time
}
