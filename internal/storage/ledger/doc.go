// Package ledger defines the types of the durable store of notifications, and the
// database-independent logic that the packages sqlite and postgres share: retry
// limits, rules for operator actions, timelines, search and encodings.
//
// Database in internal/engine/store lists the methods of both ledgers, which pass the conformance suite in
// internal/testkit/ledgertest. Only Postgres, which several nodes share, implements [Marker].
//
// # Transitions
//
// The ledger is the source of truth. Each change to a delivery is a transition: one
// conditional write in one commit. The condition, or guard, checks the fence (the
// lease's sequence number) and the owner (the process holding the lease). A permit is
// the ledger's authorization for a single claim_first provider call.
//
// A method that returns an error may still have committed. The guards make it safe to
// retry.
//
//	method    changes                                             guard
//	Accept    nothing → pending, or → leased if capacity allows   the idempotency key is unused, or expired with no unfinished deliveries
//	Lease     pending → leased                                    due, not expired, not already leased
//	Renew     leased → leased                                     fence and owner match
//	Permit    leased → permitted                                  fence and owner match, claim_first, not cancelled, not expired
//	Complete  leased or permitted → ended                         fence and owner match
//	Return    leased → pending                                    fence and owner match
//	Return    permitted → pending                                 fence and owner match, and proof that the provider processed nothing
//	Sweep     leased → pending                                    the lease has expired
//	Sweep     permitted → unknown                                 the permit has expired
//	Cancel    pending, or leased under claim_first → cancelled    belongs to the tenant, unfinished
//	Expire    pending → expired                                   its expiry has passed
//	Redrive   failed → a new delivery, pending                    no evidence of arrival; for claim_first, no possible effect or resolved as not sent
//
// Return and Sweep end a leased delivery that has no attempts left. The methods for Cancel and Redrive are CancelMany
// and RedriveMany. ARCHITECTURE.md describes what the caller does when a guard fails.
package ledger
