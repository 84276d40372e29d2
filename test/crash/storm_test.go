package crash

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The size of the storm test, which kills a server repeatedly under load.
var (
	stormSeeds = e2e.ByScale(uint64(1), 3)
	stormKills = e2e.ByScale(6, 20)
	// stormCappedPeople is the number of recipients with a frequency cap, per order.
	stormCappedPeople = e2e.ByScale(3, 10)
)

const (
	// stormPerRound is the number of notifications of each order between two kills.
	stormPerRound = 15
	// stormCappedPerRound is the number of frequency-capped notifications of each order between two kills. Each
	// capped recipient is sent six in total, of which the cap allows three.
	stormCappedPerRound = 3
	stormCap            = 3
	// stormAnswerDelay is the provider's latency, which makes kills interrupt requests in flight.
	stormAnswerDelay = 20 * time.Millisecond
	// stormInFlight is the concurrency limit per account, and stormOnWire the total of the three accounts.
	// That total limits what one kill can lose or duplicate.
	stormInFlight = 2
	stormOnWire   = 3 * stormInFlight
)

type storm struct {
	t      *testing.T
	sim    *simulate.Server
	server *e2e.Server
	rand   *rand.Rand // used only by the test's goroutine

	senders sync.WaitGroup
	mu      sync.Mutex
	ids     []string
	errs    []error

	sent  int
	kills []stormKill
}

// stormKill records a kill and the leases that it interrupted.
type stormKill struct {
	at   time.Time
	open []e2e.OpenLease
}

// A measured run has the machine to itself, because the number of interrupted requests depends on the
// available CPU.
func TestStorm(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	bin := testkit.Binary(t, "faultpoint")
	for seed := range stormSeeds {
		t.Run(fmt.Sprintf("seed_%d", seed), func(t *testing.T) {
			t.Logf("seed %d", seed)
			s := newStorm(t, bin, seed)
			s.sendAndKill()
			notes := s.server.AwaitFinished(s.ids)
			entries := s.sim.Effects()
			s.server.KillAndCheckInvariants(entries, notes)
			s.checkClaimFirst(notes)
			s.checkSendFirst(entries, notes)
			s.checkCaps(entries, notes)
		})
	}
}

func newStorm(t *testing.T, bin string, seed uint64) *storm {
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Kind: simulate.FaultDelay, Delay: stormAnswerDelay}})
	dir := e2e.WriteInstallation(t, sim, stormInFlight, map[string]string{
		"claim":        e2e.QuickPolicy(notifier.OrderClaimFirst, 0),
		"send":         e2e.OutlastKills(e2e.QuickPolicy(notifier.OrderSendFirst, 0), stormKills),
		"claim_capped": e2e.QuickPolicy(notifier.OrderClaimFirst, stormCap),
		"send_capped":  e2e.ExpireWithinCapWindow(e2e.OutlastKills(e2e.QuickPolicy(notifier.OrderSendFirst, stormCap), stormKills)),
	})
	return &storm{t: t, sim: sim, server: e2e.NewServer(t, bin, dir), rand: rand.New(rand.NewPCG(seed, 0))}
}

// sendAndKill runs all rounds, and returns when every request has been accepted.
func (s *storm) sendAndKill() {
	s.server.Start()
	for round := range stormKills {
		s.sendRound(round)
		life := time.NewTimer(200*time.Millisecond + time.Duration(s.rand.Int64N(int64(200*time.Millisecond))))
		<-life.C
		s.server.Kill()
		s.kills = append(s.kills, stormKill{at: time.Now(), open: e2e.ReadOpenLeases(s.t, s.server.LedgerPath())})
		s.server.Start()
	}
	s.senders.Wait()
	for _, err := range s.errs {
		s.t.Error(err)
	}
	if len(s.ids) != s.sent {
		s.t.Fatalf("%d of %d were answered", len(s.ids), s.sent)
	}
}

func (s *storm) sendRound(round int) {
	channels := [...]string{"apns", "email", "webhook"}
	for _, typ := range []string{"claim", "send"} {
		for i := range stormPerRound {
			n := round*stormPerRound + i
			s.sendSoon(typ, fmt.Sprintf("u_%d", n), channels[n%len(channels)], n)
		}
		for i := range stormCappedPerRound {
			n := round*stormCappedPerRound + i
			person := n % stormCappedPeople
			// Use one channel per recipient, because a cap counts each channel separately.
			s.sendSoon(typ+"_capped", fmt.Sprintf("%s_capped_%d", typ, person), channels[person%len(channels)], n)
		}
	}
}

// sendSoon submits a message after a random delay. Most kills then interrupt provider requests, and some
// interrupt API requests.
func (s *storm) sendSoon(typ, recipient, channel string, n int) {
	m := e2e.Message{Key: fmt.Sprintf("%s-%d", typ, n), Type: typ, Recipient: recipient,
		To: e2e.AddressesFor(s.sim, channel, s.sent), Data: map[string]string{"text": fmt.Sprintf("message %d", n)}}
	s.sent++
	after := time.NewTimer(time.Duration(s.rand.Int64N(int64(300 * time.Millisecond))))
	s.senders.Go(func() {
		<-after.C
		id, err := s.server.Send(m)
		s.mu.Lock()
		defer s.mu.Unlock()
		if err != nil {
			s.errs = append(s.errs, err)
			return
		}
		s.ids = append(s.ids, id)
	})
}

// checkClaimFirst checks that exactly the deliveries that had a permit at a kill ended as unknown, and that
// no kill found more permits than the concurrency limit.
func (s *storm) checkClaimFirst(notes []notifier.Notification) {
	unknown, sent := map[string]bool{}, 0
	for _, d := range deliveriesOf(notes, "claim") {
		if d.State == notifier.StateSent {
			sent++
		} else if d.State != notifier.StateUnknown {
			s.t.Errorf("claim-first %s ended %s %s", d.ID, d.State, d.Reason)
		}
	}
	for _, d := range deliveriesOf(notes, "claim", "claim_capped") {
		if d.State == notifier.StateUnknown {
			unknown[d.ID.String()] = true
		}
	}
	open := map[string]bool{}
	for i, k := range s.kills {
		permitted := 0
		for _, l := range k.open {
			if l.Permitted {
				permitted++
				open[l.ID] = true
			}
		}
		if permitted > stormOnWire {
			s.t.Errorf("kill %d met %d open permits, and at most %d calls could be on the wire", i, permitted, stormOnWire)
		}
	}
	if diff := cmp.Diff(open, unknown); diff != "" {
		s.t.Errorf("claim-first: not the deliveries whose permit a kill met are unknown (-permit +unknown):\n%s", diff)
	}
	if total := stormKills * stormPerRound; e2e.Measured && sent*100 < total*80 {
		s.t.Errorf("claim-first: %d of %d sent, want at least 80 %%", sent, total)
	}
	s.t.Logf("claim-first: %d sent; %d permits open at %d kills, as many unknown", sent, len(open), len(s.kills))
}

// checkSendFirst checks that everything was sent, that every duplicate follows a lease interrupted by a kill,
// and that no kill caused more duplicates than the concurrency limit.
func (s *storm) checkSendFirst(entries []simulate.Entry, notes []notifier.Notification) {
	type attempt struct {
		id    string
		fence int64
	}
	killed := map[attempt]int{} // index of the kill
	for i, k := range s.kills {
		for _, l := range k.open {
			killed[attempt{l.ID, l.Fence}] = i
		}
	}
	lines := map[string][]int64{}
	for _, e := range entries {
		lines[e.Delivery] = append(lines[e.Delivery], e.Fence)
	}
	repeats, repeatsOf := 0, make([]int, len(s.kills))
	for _, d := range deliveriesOf(notes, "send") {
		if d.State != notifier.StateSent {
			s.t.Errorf("send-first %s ended %s %s", d.ID, d.State, d.Reason)
		}
		for _, fence := range lines[d.ID.String()] {
			if fence == slices.Max(lines[d.ID.String()]) {
				continue
			}
			i, ok := killed[attempt{d.ID.String(), fence}]
			if !ok {
				s.t.Errorf("send-first %s was repeated after fence %d, which no kill met", d.ID, fence)
				continue
			}
			repeats++
			repeatsOf[i]++
		}
	}
	unanswered := 0
	for i, k := range s.kills {
		unanswered += k.countInFlight(entries)
		if repeatsOf[i] > stormOnWire {
			s.t.Errorf("kill %d made %d repeats, and at most %d calls could be on the wire", i, repeatsOf[i], stormOnWire)
		}
	}
	if e2e.Measured && unanswered == 0 {
		s.t.Error("no kill met a request that its provider had not answered")
	}
	s.t.Logf("send-first: all sent, %d repeats; %d requests that the providers had not answered at %d kills", repeats, unanswered, len(s.kills))
}

// countInFlight returns the number of requests that the providers had received but not responded to at the
// kill.
func (k *stormKill) countInFlight(entries []simulate.Entry) (n int) {
	for _, e := range entries {
		if !e.Time.After(k.at) && e.Time.Add(stormAnswerDelay).After(k.at) {
			n++
		}
	}
	return n
}

// checkCaps checks that no recipient got more messages or retries than the cap allows, and that the cap suppressed some messages.
func (s *storm) checkCaps(entries []simulate.Entry, notes []notifier.Notification) {
	recipient, capped, suppressed := map[string]string{}, 0, 0
	for i := range notes {
		n := &notes[i]
		if n.Type != "claim_capped" && n.Type != "send_capped" {
			continue
		}
		capped++
		for _, d := range n.Deliveries {
			recipient[d.ID.String()] = n.Recipient
			switch {
			case d.State == notifier.StateSuppressed && d.Reason == notifier.ReasonCapped:
				suppressed++
			case d.State == notifier.StateSent, n.Order == notifier.OrderClaimFirst && d.State == notifier.StateUnknown:
			case d.Reason == notifier.ReasonUnknownsUsed && countRetries(notes, n.Recipient) >= stormCap-1: // the retry counter is full
			default:
				s.t.Errorf("%s %s ended %s %s", n.Type, d.ID, d.State, d.Reason)
			}
		}
	}
	reached, retries, seen := map[string]int{}, map[string]int{}, map[string]bool{}
	for _, e := range entries {
		r := recipient[e.Delivery]
		if r == "" || !e.MayTakeEffect {
			continue
		}
		if seen[e.Delivery] {
			retries[r]++
		} else {
			reached[r]++
		}
		seen[e.Delivery] = true
	}
	for r, n := range reached {
		if n > stormCap || retries[r] > stormCap-1 {
			s.t.Errorf("%s got %d messages and %d duplicates, the cap is %d", r, n, retries[r], stormCap)
		}
	}
	// A recipient may get nothing, if kills interrupted all claim_first messages that the cap allowed.
	if capped != 2*stormKills*stormCappedPerRound || suppressed == 0 || len(reached) == 0 {
		s.t.Errorf("%d capped notifications, %d suppressed, %d people reached: want %d, some, some",
			capped, suppressed, len(reached), 2*stormKills*stormCappedPerRound)
	}
	s.t.Logf("caps: %d notifications to %d people, %d suppressed", capped, len(reached), suppressed)
}

// countRetries returns the number of a recipient's retries that may have arrived, according to the ledger.
func countRetries(notes []notifier.Notification, recipient string) (retries int) {
	for i := range notes {
		if n := &notes[i]; n.Recipient == recipient {
			retries += max(n.Deliveries[0].PossibleEffects-1, 0)
		}
	}
	return retries
}

func deliveriesOf(notes []notifier.Notification, types ...string) []notifier.DeliveryState {
	var of []notifier.DeliveryState
	for i := range notes {
		if slices.Contains(types, notes[i].Type) {
			of = append(of, notes[i].Deliveries...)
		}
	}
	return of
}
