package ledgertest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var propertyRows = randomTransitionCases(6)

func randomTransitionCases(n int) []row {
	var rows []row
	for seed := range n {
		rows = append(rows, row{fmt.Sprintf("random sequences of transitions preserve the delivery guarantees, seed %d", seed), func(w *world) {
			newChaos(w, uint64(seed)).run(300)
		}})
	}
	return rows
}

// chaos simulates workers that lose responses, stall, crash and report late, and a provider that counts requests.
type chaos struct {
	*world
	rand *rand.Rand
	// held lists every lease ever granted, including expired ones.
	held []*workerLease
	keys int
	ids  []notifier.DeliveryID
	// received counts the requests that may have taken effect, by delivery.
	received map[notifier.DeliveryID]int
	fences   map[notifier.DeliveryID]int64
	// ends holds the last final state observed for each delivery.
	ends map[notifier.DeliveryID]notifier.State
}

type workerLease struct {
	ledger.Leased
	owner     ledger.Owner
	permitted bool
	called    bool
	done      bool
}

func newChaos(w *world, seed uint64) *chaos {
	return &chaos{
		world: w, rand: rand.New(rand.NewPCG(seed, 1)), received: map[notifier.DeliveryID]int{},
		fences: map[notifier.DeliveryID]int64{}, ends: map[notifier.DeliveryID]notifier.State{},
	}
}

func (c *chaos) chance(percent int) bool { return c.rand.IntN(100) < percent }

func (c *chaos) randomOwner() ledger.Owner {
	return [...]ledger.Owner{me, you, "third"}[c.rand.IntN(3)]
}

func (c *chaos) run(steps int) {
	for i := range steps {
		c.step()
		if i%50 == 0 || c.Failed() {
			c.checkInvariants()
		}
		if c.Failed() {
			c.Fatalf("after %d steps", i+1)
		}
	}
	// Stop injecting faults. Late workers report, and the remaining deliveries finish or expire.
	for range 4 * maxAttempts {
		for _, h := range c.held {
			c.reportOutcome(h)
		}
		c.advanceClock(2 * leaseFor)
		c.sweep(false)
		c.recordLeases(c.lease(100, me), me)
	}
	c.advanceClock(2 * expiry)
	c.sweep(true)
	c.expire()
	c.checkInvariants()
	for _, id := range c.ids {
		if s := c.deliveryState(id); !s.State.Finished() {
			c.Errorf("%v is %s at the end", id, s.State)
		}
	}
}

func (c *chaos) step() {
	switch n := c.rand.IntN(100); {
	case n < 20:
		c.acceptSome()
	case n < 40:
		o := c.randomOwner()
		c.recordLeases(c.lease(1+c.rand.IntN(3), o), o)
	case n < 80:
		if len(c.held) > 0 {
			c.stepWorker(c.held[c.rand.IntN(len(c.held))])
		}
	case n < 85:
		c.advanceClock(time.Duration(c.rand.Int64N(int64(leaseFor))))
	case n < 90:
		c.sweep(c.chance(10))
	case n < 92:
		c.expire()
	case n < 95 && len(c.ids) > 0:
		c.cancel(c.ids[c.rand.IntN(len(c.ids))])
	default:
		c.advanceClock(-time.Second) // the clock is set back
	}
}

func (c *chaos) acceptSome() {
	order := claimFirst
	if c.chance(50) {
		order = sendFirst
	}
	if c.chance(80) {
		c.keys++
	}
	in := c.newIntent(strconv.Itoa(c.keys), order, 1+c.rand.IntN(2))
	if c.chance(30) {
		in.Lease = ledger.FirstLease{Owner: c.randomOwner(), Count: 1}
	}
	s := c.accept(in)[0]
	if s.Replayed {
		return
	}
	for i := range in.Deliveries {
		c.ids = append(c.ids, notifier.DeliveryID{Notification: s.ID, Ordinal: uint16(i)})
	}
	c.recordLeases(s.Leased, in.Lease.Owner)
}

// recordLeases records new leases, and checks that their fences increase.
func (c *chaos) recordLeases(leased []ledger.Leased, o ledger.Owner) {
	for _, l := range leased {
		if l.Fence <= c.fences[l.ID] {
			c.Errorf("%v was leased under fence %d after %d", l.ID, l.Fence, c.fences[l.ID])
		}
		c.fences[l.ID] = l.Fence
		c.held = append(c.held, &workerLease{Leased: l, owner: o})
	}
}

// stepWorker takes the next step of a lease's holder. The lease may have expired long ago.
func (c *chaos) stepWorker(h *workerLease) {
	switch {
	case h.done:
		c.reportOutcome(h) // retries the write
	case h.Order == claimFirst && !h.permitted:
		if c.chance(20) {
			c.returnLease(h.owner, transientFailureReturn(h.LeaseID()))
			h.done = true
			return
		}
		granted := c.permit(h.owner, h.LeaseID())
		if c.chance(10) {
			return // the response is lost, so the provider is not called
		}
		h.permitted = granted
		h.done = !granted
	case !h.called:
		if c.chance(15) { // the gate stops the request
			if v := c.returnLease(h.owner, transientFailureReturn(h.LeaseID())); v.Verdict == ledger.VerdictFenced {
				c.storeEvidence(h.owner, lateUnsentEvidence(&h.Leased))
			}
			h.done = true
			return
		}
		h.called = true
		c.received[h.ID]++
	default:
		c.reportOutcome(h)
	}
}

func (c *chaos) reportOutcome(h *workerLease) {
	if !h.called {
		return
	}
	h.done = true
	if h.Order == sendFirst && h.Fence%2 == 0 {
		if v := c.returnLease(h.owner, lostResponseReturn(h.LeaseID())); v.Verdict == ledger.VerdictFenced {
			c.storeEvidence(h.owner, ledger.Evidence{LeaseID: h.LeaseID(), Kind: ledger.EvidenceLate})
		}
		return
	}
	if v := c.complete(h.owner, c.sentCompletion(h.LeaseID())); v.Verdict == ledger.VerdictFenced {
		c.storeEvidence(h.owner, lateSentEvidence(&h.Leased, c.clock.Now()))
	}
}

// checkInvariants checks the invariants that must hold after every step.
func (c *chaos) checkInvariants() {
	c.Helper()
	for _, wrong := range c.l.Check(c.ctx) {
		c.Errorf("check: %s", wrong)
	}
	var n *notifier.Notification
	for _, id := range c.ids {
		if id.Ordinal == 0 { // a notification's deliveries are consecutive
			n = c.readNotification(id.Notification)
		}
		d := n.Deliveries[id.Ordinal]
		if n.Order == claimFirst && c.received[id] > 1 {
			c.Errorf("claim-first %v was received %d times", id, c.received[id])
		}
		if d.State.Finished() && d.PossibleEffects < c.received[id] && !c.callInFlight(id) {
			c.Errorf("%v is %s with %d possible effects and was received %d times", id, d.State, d.PossibleEffects, c.received[id])
		}
		if d.State == notifier.StateSent && c.received[id] == 0 {
			c.Errorf("%v is sent and was never received", id)
		}
		before, seen := c.ends[id]
		if seen && before != d.State && !(before == notifier.StateUnknown && d.State == notifier.StateSent) {
			c.Errorf("%v was %s and is %s", id, before, d.State)
		}
		if d.State.Finished() {
			c.ends[id] = d.State
		}
	}
}

// callInFlight reports whether a delivery has a provider call whose outcome is not recorded yet.
func (c *chaos) callInFlight(id notifier.DeliveryID) bool {
	for _, h := range c.held {
		if h.ID == id && h.called && !h.done {
			return true
		}
	}
	return false
}
