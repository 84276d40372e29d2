package ledger

import "time"

// The commit that accepts a short-lived secret also schedules its erasure, as a row of the table retention_deferred. The
// erasure therefore depends on no policy or process, and other notifications cost it nothing.
const (
	// SecretInterval is how often a ledger looks for erasures that are due.
	SecretInterval = 5 * time.Second
	// SecretRetry postpones the erasure of a notification that is unfinished at its expiry, such as one in flight or redriven.
	SecretRetry = 30 * time.Second
)

// HasShortLivedSecret reports whether an intent's content must be erased once it has expired and finished.
func HasShortLivedSecret(in *Intent) bool {
	return len(in.Deliveries) > 0 && in.Deliveries[0].Terms.ShortLived // all deliveries have the same policy
}
