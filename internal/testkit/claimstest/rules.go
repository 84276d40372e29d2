package claimstest

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/claims"
)

func acquireGrantsFreeClaim(s *script) {
	a := s.mustAcquire(newClaim(7, "a"), 50*second)
	if a.Status != claims.StatusGranted || a.Fence != 7 || a.By != "a" || a.Outcome != "" || a.Age != 0 {
		s.Fatalf("got %+v, want it granted to fence 7 of a", a)
	}
	s.wantNear("left", a.Left, 50*second, -s.Beside(), 0)
}

func acquireRetryIsGranted(s *script) {
	s.wantGranted(newClaim(1, "a"), second)
	s.wantGranted(newClaim(1, "a"), 50*second)
	s.Pass(second) // past the original expiry
	s.wantBlocked(newClaim(2, "b"), claims.StatusHeld, newClaim(1, "a"), 49*second)
}

func acquireRetryNeverShortens(s *script) {
	s.wantGranted(newClaim(1, "a"), 50*second)
	s.wantGranted(newClaim(1, "a"), 10*second)
	s.wantBlocked(newClaim(2, "b"), claims.StatusHeld, newClaim(1, "a"), 50*second)
}

func acquireHeldByOlderFence(s *script) {
	s.wantGranted(newClaim(3, "a"), 50*second)
	s.wantBlocked(newClaim(4, "b"), claims.StatusHeld, newClaim(3, "a"), 50*second)
	// A newer attempt by the same owner is blocked too.
	s.wantBlocked(newClaim(4, "a"), claims.StatusHeld, newClaim(3, "a"), 50*second)
	// A blocked attempt neither acquires nor extends the claim.
	s.wantRenew(newClaim(4, "b"), 50*second, false)
	s.wantRenew(newClaim(3, "a"), 50*second, true)
}

func acquireStaleUnderNewerFence(s *script) {
	s.wantGranted(newClaim(4, "b"), 50*second)
	s.wantBlocked(newClaim(3, "a"), claims.StatusStale, newClaim(4, "b"), 50*second)
	s.wantBlocked(newClaim(3, "b"), claims.StatusStale, newClaim(4, "b"), 50*second)
	s.wantRenew(newClaim(4, "b"), 50*second, true)
}

func acquireConflictOfOwners(s *script) {
	s.wantGranted(newClaim(4, "b"), 50*second)
	s.wantBlocked(newClaim(4, "a"), claims.StatusConflict, newClaim(4, "b"), 50*second)
	s.wantRenew(newClaim(4, "b"), 50*second, true)
}

func acquireAfterExpiry(s *script) {
	s.wantGranted(newClaim(4, "a"), second)
	s.Pass(second)
	// After expiry any fence is granted. Only the ledger tracks the newest one.
	s.wantGranted(newClaim(2, "b"), second)
}

func acquireIndependentKeys(s *script) {
	for i, key := range []string{"a", "b", "a\x00", "a/b", "{a}", "ä", "a b"} {
		s.wantGranted(claims.Claim{Key: key, Fence: int64(i + 1), Owner: "x"}, 50*second)
	}
}

func acquireOneWinnerOfMany(s *script) {
	const attempts = 32
	var wins atomic.Int32
	var all sync.WaitGroup
	for i := range attempts {
		all.Go(func() {
			c := claims.Claim{Key: "effect", Fence: int64(i%4 + 1), Owner: strconv.Itoa(i)}
			a, err := s.Claims.Acquire(s.Context(), c, 30*second)
			if err != nil {
				s.Errorf("acquire: %v", err)
			}
			if a.Status == claims.StatusGranted {
				wins.Add(1)
			}
		})
	}
	all.Wait()
	if wins.Load() != 1 {
		s.Errorf("%d of %d attempts were granted the claim, want 1", wins.Load(), attempts)
	}
}

func renewExtendsTTL(s *script) {
	s.wantGranted(newClaim(1, "a"), 20*second)
	s.Pass(second)
	s.wantRenew(newClaim(1, "a"), 40*second, true)
	s.wantBlocked(newClaim(2, "b"), claims.StatusHeld, newClaim(1, "a"), 40*second)
	s.wantRenew(newClaim(1, "a"), 10*second, true) // a delayed retry does not shorten the TTL
	s.wantBlocked(newClaim(2, "b"), claims.StatusHeld, newClaim(1, "a"), 40*second)
}

func renewOnlyTheHolder(s *script) {
	s.wantGranted(newClaim(2, "a"), 50*second)
	for _, other := range []claims.Claim{newClaim(1, "a"), newClaim(3, "a"), newClaim(2, "b")} {
		s.wantRenew(other, 500*second, false)
	}
	s.wantBlocked(newClaim(3, "b"), claims.StatusHeld, newClaim(2, "a"), 50*second)
}

func renewFailsWithoutClaim(s *script) {
	s.wantRenew(newClaim(1, "a"), 50*second, false)
	s.wantGranted(newClaim(1, "a"), second)
	s.Pass(second)
	s.wantRenew(newClaim(1, "a"), 50*second, false)
	s.wantGranted(newClaim(2, "b"), second) // the renewals did not create a claim
	s.mustWriteTombstone(newClaim(2, "b"), "sent", 50*second)
	s.wantRenew(newClaim(2, "b"), 500*second, false)
	s.wantTombstone(newClaim(3, "a"), newClaim(2, "b"), "sent", 0, 50*second)
}

func releaseFreesAtOnce(s *script) {
	s.wantGranted(newClaim(1, "a"), 50*second)
	s.mustRelease(newClaim(1, "a"))
	s.wantGranted(newClaim(2, "b"), 50*second)
	s.mustRelease(newClaim(1, "a")) // a delayed retry does not release the next holder's claim
	s.wantBlocked(newClaim(3, "a"), claims.StatusHeld, newClaim(2, "b"), 50*second)
}

func releaseOnlyTheHolder(s *script) {
	s.mustRelease(newClaim(2, "a")) // releasing an absent claim does nothing
	s.wantGranted(newClaim(2, "a"), 50*second)
	for _, other := range []claims.Claim{newClaim(1, "a"), newClaim(3, "a"), newClaim(2, "b")} {
		s.mustRelease(other)
	}
	s.wantBlocked(newClaim(3, "b"), claims.StatusHeld, newClaim(2, "a"), 50*second)
}

func releaseKeepsTombstone(s *script) {
	s.wantGranted(newClaim(1, "a"), 50*second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.mustRelease(newClaim(1, "a"))
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 0, 50*second)
}

func writeTombstoneBlocksAllAttempts(s *script) {
	s.wantGranted(newClaim(2, "a"), 50*second)
	s.mustWriteTombstone(newClaim(2, "a"), "sent", 90*second)
	s.Pass(second)
	// The tombstone blocks a newer fence, a fence reissued after a restore, another owner of the same fence,
	// and its own writer.
	for _, c := range []claims.Claim{newClaim(3, "b"), newClaim(1, "b"), newClaim(2, "b"), newClaim(2, "a")} {
		s.wantTombstone(c, newClaim(2, "a"), "sent", second, 89*second)
	}
}

func writeTombstoneExpires(s *script) {
	s.wantGranted(newClaim(1, "a"), second/2)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", second)
	s.Pass(second)
	s.wantGranted(newClaim(2, "b"), second)
}

func writeTombstoneWithoutClaim(s *script) {
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 0, 50*second)
}

// The sweep can replace a dead owner's claim with a tombstone.
func writeTombstoneForDeadOwner(s *script) {
	s.wantGranted(newClaim(3, "a"), 50*second)
	s.mustWriteTombstone(newClaim(3, "sweeper"), "unknown", 90*second)
	s.wantRenew(newClaim(3, "a"), 50*second, false)
	s.wantTombstone(newClaim(4, "b"), newClaim(3, "sweeper"), "unknown", 0, 90*second)
}

// An attempt that lost its lease reports success late. Its tombstone must stop the newer attempt from sending
// a duplicate.
func writeTombstoneOlderFenceOverNewerClaim(s *script) {
	s.wantGranted(newClaim(1, "a"), second)
	s.Pass(second)
	s.wantGranted(newClaim(2, "b"), 90*second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.wantRenew(newClaim(2, "b"), 90*second, false)
	s.mustRelease(newClaim(2, "b"))
	s.wantTombstone(newClaim(3, "c"), newClaim(1, "a"), "sent", 0, 90*second)
}

func writeTombstoneNewerFenceWins(s *script) {
	s.mustWriteTombstone(newClaim(2, "a"), "unknown", 50*second)
	s.mustWriteTombstone(newClaim(3, "b"), "sent", 50*second)
	s.wantTombstone(newClaim(4, "c"), newClaim(3, "b"), "sent", 0, 50*second)
	s.mustWriteTombstone(newClaim(2, "a"), "unknown", 90*second)
	s.wantTombstone(newClaim(4, "c"), newClaim(3, "b"), "sent", 0, 90*second)
}

func writeTombstoneRetryKeepsAge(s *script) {
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.Pass(2 * second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 2*second, 50*second)
}

func writeTombstoneLaterOutcomeWins(s *script) {
	s.mustWriteTombstone(newClaim(1, "sweeper"), "unknown", 50*second)
	s.Pass(second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 50*second)
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 0, 50*second)
}

func writeTombstoneNeverShortens(s *script) {
	s.wantGranted(newClaim(1, "a"), 90*second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 10*second)
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 0, 90*second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 120*second)
	s.mustWriteTombstone(newClaim(1, "a"), "sent", 10*second)
	s.wantTombstone(newClaim(2, "b"), newClaim(1, "a"), "sent", 0, 120*second)
}

// callAll calls every method and returns their errors by name.
func (s *script) callAll(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) map[string]error {
	_, acquire := s.Claims.Acquire(ctx, c, ttl)
	_, next := s.AcquireNext(ctx, c.Key, c.Owner, ttl)
	_, renew := s.Claims.Renew(ctx, c, ttl)
	return map[string]error{
		"acquire":         acquire,
		"next":            next,
		"renew":           renew,
		"write tombstone": s.Claims.WriteTombstone(ctx, c, outcome, ttl),
		"release":         s.Claims.Release(ctx, c),
	}
}

func rejectsInvalidArguments(s *script) {
	for _, c := range []claims.Claim{{Fence: 1, Owner: "a"}, {Key: "other", Owner: "a"}, {Key: "effect", Fence: 1}} {
		for method, err := range s.callAll(s.Context(), c, "sent", second) {
			if err == nil && (method != "next" || c.Fence != 0) { // AcquireNext takes no fence
				s.Errorf("%s %+v: got no error", method, c)
			}
		}
	}
	for method, err := range s.callAll(s.Context(), newClaim(1, "a"), "sent", 0) {
		if err == nil && method != "release" {
			s.Errorf("%s for no time: got no error", method)
		}
	}
	if s.Claims.WriteTombstone(s.Context(), newClaim(1, "a"), "", second) == nil {
		s.Error("tombstone without an outcome: got no error")
	}
	s.wantGranted(newClaim(1, "b"), second) // the invalid calls stored nothing
}

func rejectsCancelledContext(s *script) {
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	for method, err := range s.callAll(ctx, newClaim(1, "a"), "sent", 50*second) {
		if !errors.Is(err, context.Canceled) {
			s.Errorf("%s: got %v, want %v", method, err, context.Canceled)
		}
	}
	s.wantGranted(newClaim(1, "b"), second)
}
