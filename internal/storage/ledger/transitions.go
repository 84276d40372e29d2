package ledger

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

// Accepter stores new notifications.
type Accepter interface {
	// Accept stores each notification, or returns the existing one if its idempotency key is
	// already in use. Results are in input order. The input may contain the
	// same key more than once. On success, all the notifications are durable.
	Accept(ctx context.Context, intents []Intent) ([]Stored, error)
}

// Leaser assigns deliveries to workers for a limited time (a lease), and records that a
// claim_first message is about to be sent (a permit).
type Leaser interface {
	// Lease assigns up to limit due deliveries of a lane to owner, earliest first. Each lease lasts for the delivery's
	// Terms.Lease and increments its fence. Expired deliveries are skipped; the Expire method ends them.
	Lease(ctx context.Context, lane notifier.Lane, limit int, owner Owner) ([]Leased, error)
	// Renew extends leases to Terms.Lease from now and reports whether owner still
	// holds each. Permits cannot be renewed.
	Renew(ctx context.Context, owner Owner, leases []LeaseID) ([]bool, error)
	// Permit authorizes claim-first provider calls. It grants a permit if owner
	// holds the lease with that fence and the delivery is neither cancelled nor
	// expired. Call the provider only if the result is true and the error is nil.
	Permit(ctx context.Context, owner Owner, permits []Permit) ([]bool, error)
	// Lanes returns each lane that has unfinished deliveries, with its earliest due
	// time by the ledger's clock. A zero or past time means now.
	Lanes(ctx context.Context) (map[notifier.Lane]time.Time, error)
}

// ResultWriter records the results of attempts.
type ResultWriter interface {
	// Complete removes deliveries from the queue and records their final outcomes.
	Complete(ctx context.Context, owner Owner, done []Completion) ([]WriteResult, error)
	// Return requeues leased deliveries, or ends them if they were cancelled
	// or have no attempts left.
	Return(ctx context.Context, owner Owner, back []Return) ([]WriteResult, error)
	// AddEvidenceMany stores evidence about attempts whose outcome is already recorded. It is
	// idempotent.
	AddEvidenceMany(ctx context.Context, owner Owner, evidence []Evidence) error
}

// Sweeper recovers abandoned deliveries and ends expired ones. Sweep and Expire can return deliveries together with an
// error. The caller must handle both, because no later call reports those deliveries.
type Sweeper interface {
	// Sweep recovers up to limit deliveries whose lease or permit has expired. After an expired lease, the delivery is
	// requeued, or ended if it has no attempts left. After an expired permit, it ends as unknown.
	//
	// If all is true, every lease and permit is treated as expired. A process with exclusive
	// use of the ledger sets it at startup, when no earlier worker can still be running.
	Sweep(ctx context.Context, limit int, all bool) ([]Swept, error)
	// Expire ends up to limit waiting deliveries whose expiry has passed.
	Expire(ctx context.Context, limit int) ([]Swept, error)
	// Spent calls yield for each send counted against a frequency cap since the given time,
	// so that lost counters can be rebuilt.
	Spent(ctx context.Context, since time.Time, yield func(Spent) error) error
}
