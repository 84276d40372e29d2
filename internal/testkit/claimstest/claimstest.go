// Package claimstest is the conformance suite for claim stores.
package claimstest

import (
	"context"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/tools/storeclock"
)

// Claims is the interface that a store must implement.
type Claims interface {
	Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error)
	AcquireNext(ctx context.Context, key, owner string, ttl time.Duration) (claims.Answer, error)
	Renew(ctx context.Context, c claims.Claim, ttl time.Duration) (bool, error)
	Release(ctx context.Context, c claims.Claim) error
	WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error
}

// Subject is an initially empty store under test.
type Subject struct {
	Claims
	// Pass advances the store's clock by at least the given duration.
	Pass func(time.Duration)
	// Slack is the amount by which Pass may advance an external clock less than requested. The suite measures any
	// additional elapsed time itself.
	Slack time.Duration
}

// Frame creates a Subject, runs a test with it and cleans up.
type Frame func(t *testing.T, test func(t *testing.T, s Subject))

// second is the suite's unit of time, short enough to wait for on a real server. Entries that must expire
// last one unit, and the others ten or more.
const second = time.Second

// Run runs every test in the suite, each with a new Subject.
func Run(t *testing.T, frame Frame) {
	for _, rule := range rules {
		t.Run(rule.name, func(t *testing.T) {
			t.Parallel()
			frame(t, func(t *testing.T, s Subject) { rule.test(&script{t, s.Claims, storeclock.New(s.Pass, s.Slack)}) })
		})
	}
}

var rules = [...]struct {
	name string
	test func(*script)
}{
	{"Acquire_Absent", acquireGrantsFreeClaim},
	{"Acquire_RetryIsGranted", acquireRetryIsGranted},
	{"Acquire_RetryNeverShortens", acquireRetryNeverShortens},
	{"Acquire_HeldByOlderFence", acquireHeldByOlderFence},
	{"Acquire_StaleUnderNewerFence", acquireStaleUnderNewerFence},
	{"Acquire_ConflictOfOwners", acquireConflictOfOwners},
	{"Acquire_AfterExpiry", acquireAfterExpiry},
	{"Acquire_IndependentKeys", acquireIndependentKeys},
	{"Acquire_OneWinnerOfMany", acquireOneWinnerOfMany},
	{"Acquire_OneHolderPerFence", acquireOneHolderPerFence},
	{"Renew_Prolongs", renewExtendsTTL},
	{"Renew_OnlyTheHolder", renewOnlyTheHolder},
	{"Renew_Absent", renewFailsWithoutClaim},
	{"Release_FreesAtOnce", releaseFreesAtOnce},
	{"Release_OnlyTheHolder", releaseOnlyTheHolder},
	{"Release_NeverATombstone", releaseKeepsTombstone},
	{"WriteTombstone_BlocksAllAttempts", writeTombstoneBlocksAllAttempts},
	{"WriteTombstone_Expires", writeTombstoneExpires},
	{"WriteTombstone_Absent", writeTombstoneWithoutClaim},
	{"WriteTombstone_ForDeadOwner", writeTombstoneForDeadOwner},
	{"WriteTombstone_OlderFenceOverNewerClaim", writeTombstoneOlderFenceOverNewerClaim},
	{"WriteTombstone_NewerFenceWins", writeTombstoneNewerFenceWins},
	{"WriteTombstone_RetryKeepsAge", writeTombstoneRetryKeepsAge},
	{"WriteTombstone_LaterOutcomeWins", writeTombstoneLaterOutcomeWins},
	{"WriteTombstone_NeverShortens", writeTombstoneNeverShortens},
	{"Random_AgreesWithTheModel", randomAgreesWithTheModel},
	{"AcquireNext_FenceIncreases", nextFenceIncreases},
	{"AcquireNext_RetryIsGranted", nextRetryIsGranted},
	{"AcquireNext_IsBlocked", nextIsBlocked},
	{"AcquireNext_OneHolderPerFence", nextOneHolderPerFence},
	{"RejectsInvalidArguments", rejectsInvalidArguments},
	{"RejectsCancelledContext", rejectsCancelledContext},
}

// script provides the operations and assertions of one conformance test.
type script struct {
	*testing.T
	Claims
	*storeclock.Clock
}

func newClaim(fence int64, owner string) claims.Claim {
	return claims.Claim{Key: "effect", Fence: fence, Owner: owner}
}

func (s *script) mustAcquire(c claims.Claim, ttl time.Duration) claims.Answer {
	s.Helper()
	a, err := s.Claims.Acquire(s.Context(), c, ttl)
	if err != nil {
		s.Fatalf("acquire %+v: %v", c, err)
	}
	return a
}

func (s *script) wantGranted(c claims.Claim, ttl time.Duration) {
	s.Helper()
	a := s.mustAcquire(c, ttl)
	if a.Status != claims.StatusGranted || a.Fence != c.Fence || a.By != c.Owner {
		s.Fatalf("acquire %+v: got %+v, want it granted", c, a)
	}
}

// wantBlocked checks that acquiring c returns the given status, with by as the holder and left as its remaining TTL.
func (s *script) wantBlocked(c claims.Claim, want claims.Status, by claims.Claim, left time.Duration) {
	s.Helper()
	a := s.mustAcquire(c, 1000*second)
	if a.Status != want || a.Fence != by.Fence || a.By != by.Owner || a.Outcome != "" || a.Age != 0 {
		s.Fatalf("acquire %+v: got %+v, want %v by %+v", c, a, want, by)
	}
	s.wantNear("left", a.Left, left, -s.Beside(), 0)
}

// wantTombstone checks that acquiring c finds a tombstone that matches the other arguments. by is its writer.
func (s *script) wantTombstone(c, by claims.Claim, outcome string, age, left time.Duration) {
	s.Helper()
	a := s.mustAcquire(c, 1000*second)
	if a.Status != claims.StatusDone || a.Fence != by.Fence || a.By != by.Owner || a.Outcome != outcome {
		s.Fatalf("acquire %+v: got %+v, want done by %+v with %q", c, a, by, outcome)
	}
	s.wantNear("age", a.Age, age, 0, s.Beside())
	s.wantNear("left", a.Left, left, -s.Beside(), 0)
}

// wantNear checks that got is within [want+low, want+high].
func (s *script) wantNear(what string, got, want, low, high time.Duration) {
	s.Helper()
	if got < want+low || got > want+high {
		s.Fatalf("%s: got %v, want %v within %v and %v", what, got, want, low, high)
	}
}

func (s *script) wantRenew(c claims.Claim, ttl time.Duration, want bool) {
	s.Helper()
	got, err := s.Claims.Renew(s.Context(), c, ttl)
	if err != nil || got != want {
		s.Fatalf("renew %+v: got %v, %v, want %v", c, got, err, want)
	}
}

func (s *script) mustRelease(c claims.Claim) {
	s.Helper()
	if err := s.Claims.Release(s.Context(), c); err != nil {
		s.Fatalf("release %+v: %v", c, err)
	}
}

func (s *script) mustWriteTombstone(c claims.Claim, outcome string, ttl time.Duration) {
	s.Helper()
	if err := s.Claims.WriteTombstone(s.Context(), c, outcome, ttl); err != nil {
		s.Fatalf("write tombstone %+v: %v", c, err)
	}
}
