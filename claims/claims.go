// Package claims provides expiring locks for irreversible side effects, such as
// sending a message.
//
// A claim has a key that identifies the effect, a fence that the ledger increments for
// each attempt, an owner process and a time to live (TTL). Settling a claim replaces
// it with a tombstone: an expiring record that the effect may have happened, with its
// outcome.
//
// Claims are advisory. They stop most concurrent attempts without a ledger write, and
// tombstones help when the ledger loses a commit. A store can lose its data at any
// time, so at-most-once delivery must rely on the ledger. A claim never blocks an
// effect for longer than its TTL.
//
// [Memory] serves one process and [Redis] serves many. Programs without a ledger can
// generate fences with [Memory.AcquireNext].
//
// The result of Acquire depends on the key's entry:
//
//	none, or the same fence and owner    granted
//	the same fence and another owner     conflict
//	an older fence                       held
//	a newer fence                        stale
//	a tombstone                          done
//
// Every method is safe to retry. No method reduces a TTL, so a delayed duplicate of a
// call is harmless.
package claims

import (
	"errors"
	"fmt"
	"time"
)

// Claim identifies the lock that one attempt holds while it performs a side effect, such
// as sending a message.
type Claim struct {
	// Key identifies one message to one address. It is the same for all attempts.
	Key string
	// Fence is an increasing attempt number, issued by the ledger or AcquireNext.
	Fence int64
	// Owner identifies the process making the attempt.
	Owner string
}

// Status is the outcome of Acquire. The zero value is invalid.
type Status uint8

const (
	// StatusGranted means the caller acquired or already held the claim.
	StatusGranted Status = iota + 1
	// StatusHeld means an older attempt still holds the claim.
	StatusHeld
	// StatusDone means an attempt has finished and left a tombstone, so the message may
	// already have been sent.
	StatusDone
	// StatusStale means an attempt with a higher fence holds the claim. Either the caller's
	// lease passed to another worker, or the ledger lost commits and issued an outdated
	// fence.
	StatusStale
	// StatusConflict means another owner holds the claim with the same fence, which
	// happens only if the ledger lost commits.
	StatusConflict
)

var statusNames = [...]string{"none", "granted", "held", "done", "stale", "conflict"}

// String returns the name of the status.
func (s Status) String() string {
	if int(s) < len(statusNames) {
		return statusNames[s]
	}
	return fmt.Sprintf("status(%d)", uint8(s))
}

// Answer is the result of Acquire or AcquireNext.
type Answer struct {
	Status Status
	// By and Fence are the owner and fence of the current claim or tombstone.
	By    string
	Fence int64
	// Left is the remaining TTL.
	Left time.Duration
	// Outcome is the result stored in the tombstone, and Age is the time since it was
	// stored. Both are zero if the key has no tombstone.
	Outcome string
	Age     time.Duration
}

func (c Claim) validate() error {
	switch {
	case c.Key == "":
		return errors.New("claim: the key is empty")
	case c.Owner == "":
		return fmt.Errorf("claim %q: the owner is empty", c.Key)
	case c.Fence < 1:
		return fmt.Errorf("claim %q: the fence is %d; it must be at least 1", c.Key, c.Fence)
	}
	return nil
}

func (c Claim) validateWithTTL(ttl time.Duration) error {
	if err := c.validate(); err != nil {
		return err
	}
	if ttl <= 0 {
		return fmt.Errorf("claim %q: the time to live is %s; it must be positive", c.Key, ttl)
	}
	return nil
}

func (c Claim) validateTombstone(outcome string, ttl time.Duration) error {
	if err := c.validateWithTTL(ttl); err != nil {
		return err
	}
	if outcome == "" {
		return fmt.Errorf("claim %q: the outcome is empty", c.Key)
	}
	return nil
}
