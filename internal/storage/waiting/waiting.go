// Package waiting defines the count of the deliveries that wait for one provider account.
package waiting

// ReasonsSQL lists the reasons of the pending deliveries that need only a working account, unlike those that are scheduled
// or paused. It must agree with status.WaitsForProvider.
const ReasonsSQL = `('due', 'backoff', 'throttled', 'breaker', 'bad_credentials')`

// Count is the number of deliveries of one tenant and type that are in flight, or pending for a reason in ReasonsSQL.
type Count struct {
	Tenant, Type string
	Deliveries   int64
}
