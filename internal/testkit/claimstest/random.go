package claimstest

import (
	"math/rand/v2"
	"strconv"

	"github.com/notifier/notifier/claims"
)

// model implements the rules in the comments of package claims, without expiry.
type model map[string]held

type held struct {
	fence          int64
	owner, outcome string
}

func (m model) acquire(c claims.Claim) claims.Status {
	h, there := m[c.Key]
	switch {
	case !there:
		m[c.Key] = held{fence: c.Fence, owner: c.Owner}
		return claims.StatusGranted
	case h.outcome != "":
		return claims.StatusDone
	case h.fence > c.Fence:
		return claims.StatusStale
	case h.fence < c.Fence:
		return claims.StatusHeld
	case h.owner != c.Owner:
		return claims.StatusConflict
	}
	return claims.StatusGranted
}

func (m model) isHeldBy(c claims.Claim) bool {
	return m[c.Key] == held{fence: c.Fence, owner: c.Owner}
}

func (m model) writeTombstone(c claims.Claim, outcome string) {
	if h := m[c.Key]; h.outcome == "" || c.Fence > h.fence || c.Fence == h.fence && outcome != h.outcome {
		m[c.Key] = held{fence: c.Fence, owner: c.Owner, outcome: outcome}
	}
}

// Random calls agree with the model. Some are made twice, like a retry after a lost reply, which must change
// nothing.
func randomAgreesWithTheModel(s *script) {
	steps := 3000
	if s.Beside() > 0 {
		steps = 1000 // each step is a network round trip
	}
	random := rand.New(rand.NewPCG(3, 4))
	// Some fences are too large for a float64, and some owners and outcomes resemble the storage format.
	fences := []int64{1, 2, 9, 10, 11, 1<<53 - 1, 1 << 53, 1<<53 + 1, 1<<63 - 2, 1<<63 - 1}
	owners := []string{"a", "b", "a b", "4:sent", " ", "\x00\n|", "ö"}
	outcomes := []string{"sent", "unknown", "3:x", "\n 1"}
	m := model{}
	for step := range steps {
		c := claims.Claim{
			Key:   "k" + strconv.Itoa(random.IntN(3)) + "/" + strconv.Itoa(step/40),
			Fence: fences[random.IntN(len(fences))], Owner: owners[random.IntN(len(owners))],
		}
		if h := m[c.Key]; h.fence > 0 && random.IntN(3) == 0 {
			c.Fence, c.Owner = h.fence, h.owner // act as the current holder
		}
		outcome := outcomes[random.IntN(len(outcomes))]
		verb := random.IntN(10)
		for range 1 + random.IntN(2) {
			s.randomStep(m, verb, c, outcome)
		}
		if s.Failed() {
			s.Fatalf("step %d", step)
		}
	}
}

func (s *script) randomStep(m model, verb int, c claims.Claim, outcome string) {
	const ttl = 1000 * second
	switch verb {
	default:
		want := m.acquire(c)
		h := m[c.Key]
		a := s.mustAcquire(c, ttl)
		if a.Status != want || a.Fence != h.fence || a.By != h.owner || a.Outcome != h.outcome {
			s.Errorf("acquire %+v: got %+v, want %v by %+v", c, a, want, h)
		}
	case 0, 1:
		s.wantRenew(c, ttl, m.isHeldBy(c))
	case 2, 3:
		s.mustRelease(c)
		if m.isHeldBy(c) {
			delete(m, c.Key)
		}
	case 4:
		s.mustWriteTombstone(c, outcome, ttl)
		m.writeTombstone(c, outcome)
	}
}
