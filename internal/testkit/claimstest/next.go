package claimstest

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/claims"
)

func (s *script) mustAcquireNext(owner string, ttl time.Duration) claims.Answer {
	s.Helper()
	a, err := s.AcquireNext(s.Context(), "effect", owner, ttl)
	if err != nil {
		s.Fatalf("acquire next for %s: %v", owner, err)
	}
	return a
}

// wantNextGranted checks that AcquireNext grants the claim with a fence greater than above.
func (s *script) wantNextGranted(owner string, above int64) claims.Claim {
	s.Helper()
	a := s.mustAcquireNext(owner, 50*second)
	if a.Status != claims.StatusGranted || a.By != owner || a.Fence <= above {
		s.Fatalf("acquire next for %s: got %+v, want it granted above fence %d", owner, a, above)
	}
	s.wantNear("left", a.Left, 50*second, -s.Beside(), 0)
	return newClaim(a.Fence, owner)
}

func nextFenceIncreases(s *script) {
	var last int64
	for i := range 20 {
		c := s.wantNextGranted(strconv.Itoa(i), last)
		last = c.Fence
		s.mustRelease(c)
	}
	a := s.mustAcquireNext("short", second/4)
	s.Pass(second / 4)
	s.wantNextGranted("after the end", a.Fence)
}

func nextRetryIsGranted(s *script) {
	first := s.wantNextGranted("a", 0)
	s.Pass(second / 2)
	again := s.mustAcquireNext("a", 50*second)
	if again.Status != claims.StatusGranted || again.Fence != first.Fence {
		s.Fatalf("a repeat: got %+v, want fence %d granted again", again, first.Fence)
	}
	s.wantNear("left", again.Left, 50*second, -s.Beside(), 0)
	s.wantRenew(first, 90*second, true)
	if a := s.mustAcquireNext("a", second); a.Left < 90*second-s.Beside() {
		s.Errorf("a repeat shortened the claim to %v", a.Left)
	}
}

func nextIsBlocked(s *script) {
	c := s.wantNextGranted("a", 0)
	a := s.mustAcquireNext("b", 90*second)
	if a.Status != claims.StatusHeld || a.By != "a" || a.Fence != c.Fence {
		s.Fatalf("got %+v, want it held by %+v", a, c)
	}
	s.wantNear("left", a.Left, 50*second, -s.Beside(), 0)
	s.mustWriteTombstone(c, "sent", 50*second)
	for _, owner := range []string{"a", "b"} {
		a := s.mustAcquireNext(owner, 90*second)
		if a.Status != claims.StatusDone || a.By != "a" || a.Fence != c.Fence || a.Outcome != "sent" {
			s.Fatalf("for %s: got %+v, want done by %+v", owner, a, c)
		}
	}
}

func nextOneHolderPerFence(s *script) {
	s.checkExclusive(func(owner string) (claims.Answer, error) {
		return s.AcquireNext(s.Context(), "effect", owner, 60*second)
	})
}

// The atomic counter replaces the ledger, which issues each fence only once.
func acquireOneHolderPerFence(s *script) {
	var fence atomic.Int64
	s.checkExclusive(func(owner string) (claims.Answer, error) {
		return s.Claims.Acquire(s.Context(), newClaim(fence.Add(1), owner), 60*second)
	})
}

// checkExclusive acquires and releases one claim concurrently. No fence may be granted twice, and no two
// owners may hold the claim at once.
func (s *script) checkExclusive(take func(owner string) (claims.Answer, error)) {
	const owners, rounds = 8, 40
	var book holders
	var all sync.WaitGroup
	for i := range owners {
		all.Go(func() {
			for round := range rounds {
				owner := strconv.Itoa(i) + "/" + strconv.Itoa(round)
				a, err := take(owner)
				if err != nil {
					s.Errorf("acquire: %v", err)
					return
				}
				if a.Status != claims.StatusGranted {
					continue
				}
				c := newClaim(a.Fence, owner)
				book.recordAcquire(s, c)
				ours, err := s.Claims.Renew(s.Context(), c, 60*second)
				if err != nil || !ours {
					s.Errorf("renew %+v: got %v, %v, want it ours", c, ours, err)
				}
				book.recordRelease() // before Release, which lets the next owner in
				if err := s.Claims.Release(s.Context(), c); err != nil {
					s.Errorf("release: %v", err)
				}
			}
		})
	}
	all.Wait()
	if len(book.fences) == 0 {
		s.Error("nobody was granted the claim")
	}
}

type holders struct {
	mu     sync.Mutex
	now    int
	fences map[int64]string
}

func (h *holders) recordAcquire(s *script, c claims.Claim) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.now++; h.now > 1 {
		s.Errorf("%d owners hold the claim at once", h.now)
	}
	if by, ok := h.fences[c.Fence]; ok {
		s.Errorf("fence %d was granted to %s and to %s", c.Fence, by, c.Owner)
	}
	if h.fences == nil {
		h.fences = map[int64]string{}
	}
	h.fences[c.Fence] = c.Owner
}

func (h *holders) recordRelease() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now--
}
