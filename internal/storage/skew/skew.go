// Package skew recognizes stored times that are in the future because the ledger's clock was set back.
//
// Postgres resets a lease watermark, search index segment or retention cursor that is in the future. SQLite keeps new
// IDs ahead of its index and cursors instead. While the newest ID is in the future, searches have no upper ID limit.
//
// Other stored times are not corrected, so waiting deliveries, the recovery of leases and the end of a timed pause can
// be late by as much as the clock changed.
package skew

import "time"

// Tolerance is how far a stored time may be ahead of the ledger's clock without special handling.
const Tolerance = 2 * time.Second

// IsAhead reports whether stored is more than Tolerance after now.
func IsAhead(stored, now time.Time) bool { return stored.Sub(now) > Tolerance }

// DescribeFutureID returns the fault for a ledger whose newest notification ID has the given future timestamp.
func DescribeFutureID(newest time.Time) string {
	return "the ledger's clock was set back: the newest notification ID is dated " + newest.UTC().Format(time.RFC3339) +
		", and until then retention is late and searches by time are slower; check the date and run NTP on the ledger's host"
}
