package feed

import "time"

const (
	// MaxPushDelay is the longest that a lease or a retry may postpone a tenant's next webhook.
	MaxPushDelay = 10 * time.Minute
	// LeaseHorizon is how far in the future a valid lease_until can be. The margin covers a query that read the clock
	// before the delay was stored.
	LeaseHorizon = MaxPushDelay + time.Minute
)

// LeasedSQL returns the condition under which a row of event_feed has an attempt in flight, or a retry that is not due.
// now and horizon are SQL expressions for the ledger's time, and for that time plus LeaseHorizon.
//
// After the ledger's clock is set back, lease_until can be far in the future. It is therefore ignored beyond the
// horizon, and after an acknowledgement, which stores its own time there for retention.
func LeasedSQL(now, horizon string) string {
	return `((lease_token IS NOT NULL OR failures > 0) AND lease_until > ` + now + ` AND lease_until <= ` + horizon + `)`
}
