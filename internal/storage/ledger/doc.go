// Package ledger defines the interface to the durable store of notifications, and the
// database-independent logic that the packages sqlite and postgres share: retry
// limits, rules for operator actions, timelines, search and encodings.
//
// Both ledgers pass the conformance suite in internal/testkit/ledgertest. Only Postgres, which
// several nodes share, implements [Timekeeper] and [Marker].
//
// # Transitions
//
// The ledger is the source of truth. Each change to a delivery is a transition: one
// conditional write in one commit. The condition, or guard, checks the fence (the
// lease's sequence number) and the owner (the process holding the lease). A permit is
// the ledger's authorization for a single claim_first provider call.
//
// A method that returns an error may still have committed. The guards make it safe to
// retry. Comments refer to transitions by these numbers:
//
//	       method    changes                                            guard
//	T0     Accept    nothing → pending, or → leased if capacity allows   the idempotency key is unused, or expired with no unfinished deliveries
//	T1     Lease     pending → leased                                   due, not expired, not already leased
//	T1     Renew     leased → leased                                    fence and owner match
//	T4     Permit    leased → permitted                                 fence and owner match, claim_first, not cancelled, not expired
//	T6     Complete  leased or permitted → ended                        fence and owner match
//	T7     Return    leased → pending                                   fence and owner match
//	T7'    Return    permitted → pending                                as T7, and proof that the provider processed nothing
//	T8     Sweep     leased → pending                                   the lease has expired
//	T8'    Sweep     permitted → unknown                                the permit has expired
//	T9     Cancel    pending, or leased under claim_first → cancelled   belongs to the tenant, unfinished
//	T10    Expire    pending → expired                                  its expiry has passed
//	T11    Redrive   failed → a new delivery, pending                   no evidence of arrival; for claim_first, no possible effect or resolved as not sent
//
// T7 and T8 end the delivery if it has no attempts left. The missing numbers are steps
// that do not write to the ledger: T2 acquires the claim, T3 spends the cap units, and
// T5 calls the provider. T1b is the Postgres variant of T1 for delayed deliveries,
// which have their own table. The methods of T9 and T11 are CancelMany and RedriveMany.
//
// The root package declares the arguments and results in ledger.go. ARCHITECTURE.md
// describes what the caller does when a guard fails.
package ledger
