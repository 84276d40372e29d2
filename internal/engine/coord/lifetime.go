package coord

import (
	"math"
	"time"
)

const (
	// minTTL is the shortest lifetime that the claim stores accept.
	minTTL = time.Millisecond
	// keyExpiryMargin allows for the time that a write takes to reach the claim store.
	keyExpiryMargin = time.Second
)

// MaxTTL returns the longest lifetime of a claim or tombstone that is written now for a delivery with the given expiry
// and tombstone period. Both times are on the ledger's clock.
//
// A notification that reuses an expired idempotency key has the same claim keys, so an earlier tombstone would end it
// unsent. An idempotency key lasts for dedupe_window after the expiry, which is at least the tombstone period.
//
// This does not cover a redrive, which can write a tombstone after the idempotency key has expired. That tombstone can
// end a redrive of the new notification, or another hop of its claim_first route, unsent.
func MaxTTL(expiresAt time.Time, tombstone time.Duration, now time.Time) time.Duration {
	if expiresAt.IsZero() {
		return math.MaxInt64
	}
	end := expiresAt.Add(tombstone - min(keyExpiryMargin, tombstone/2))
	return max(end.Sub(now), minTTL)
}
