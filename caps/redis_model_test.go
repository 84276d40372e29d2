package caps

import (
	crand "crypto/rand"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// event is one call with its result and its time on the server's clock.
type event struct {
	at           int64 // microseconds
	refund       bool
	unit, holder string
	on           []Cap
	got          Decision
}

// history is a naive reference model. It holds the time of every unrefunded spend, by counter key, unit and
// holder.
type history map[string]map[string]map[string]int64

// countedUnits returns the times of the other units in the cap's window, oldest first.
func (h history) countedUnits(c Cap, unit string, now int64) (times []int64) {
	for u, shares := range h[c.Key] {
		latest := int64(0)
		for _, at := range shares {
			latest = max(latest, at)
		}
		if u != unit && latest > now-c.Window.Microseconds() {
			times = append(times, latest)
		}
	}
	slices.Sort(times)
	return times
}

func (h history) expectedDecision(e event) Decision {
	d := Decision{Granted: true}
	for _, c := range e.on {
		times := h.countedUnits(c, e.unit, e.at)
		if len(times) < c.Limit {
			continue
		}
		if d.Granted {
			d = Decision{Denied: c.Name}
		}
		left := times[len(times)-c.Limit] + c.Window.Microseconds() - e.at
		d.After = max(d.After, time.Duration(left)*time.Microsecond)
	}
	return d
}

func (h history) applyEvent(e event) {
	for _, c := range e.on {
		if h[c.Key] == nil {
			h[c.Key] = map[string]map[string]int64{}
		}
		if e.refund {
			delete(h[c.Key][e.unit], e.holder)
			continue
		}
		if h[c.Key][e.unit] == nil {
			h[c.Key][e.unit] = map[string]int64{}
		}
		h[c.Key][e.unit][e.holder] = e.at
	}
}

// testRedisAgreesWithTheModel spends and refunds concurrently over separate connections, then replays the calls on
// the model in server time order. Every result must match to the microsecond, and no window may exceed its limit.
func testRedisAgreesWithTheModel(t *testing.T, url string) {
	const callers, calls = 16, 250
	const minEach = callers * calls / 20
	prefix := crand.Text()
	var mu sync.Mutex
	bySlot := map[string][]event{}
	var all sync.WaitGroup
	for i := range callers {
		client, err := redisscript.Open(url)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		r := NewRedis(redisscript.NewRunner(client).Patient(time.Minute), prefix)
		all.Go(func() {
			random := rand.New(rand.NewPCG(7, uint64(i)))
			for range calls {
				slot, e := randomCall(random, strconv.Itoa(i))
				var err error
				if e.refund {
					e.at, err = r.refund(t.Context(), e.unit, e.holder, e.on)
				} else {
					e.got, e.at, err = r.spend(t.Context(), e.unit, e.holder, e.on)
				}
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				bySlot[slot] = append(bySlot[slot], e)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	denied, granted := 0, 0
	for slot, events := range bySlot {
		slices.SortFunc(events, func(a, b event) int { return int(a.at - b.at) })
		h := history{}
		for i, e := range events {
			if i > 0 && events[i-1].at == e.at {
				t.Fatalf("%s: two calls at %d: the order is not known", slot, e.at)
			}
			if want := h.expectedDecision(e); !e.refund && e.got != want {
				t.Fatalf("%s: call %d of %d: got %+v, want %+v for %+v", slot, i, len(events), e.got, want, e)
			}
			switch {
			case e.refund:
				h.applyEvent(e)
			case e.got.Granted:
				granted++
				h.applyEvent(e)
				h.checkLimits(t, e)
			default:
				denied++
			}
		}
	}
	if granted < minEach || denied < minEach {
		t.Errorf("%d granted and %d denied: the limits were hardly met", granted, denied)
	}
}

// checkLimits checks that a spend left none of its caps over the limit. It skips the two caps that share a
// key, because a spend on one of them ignores the other's limit.
func (h history) checkLimits(t *testing.T, e event) {
	t.Helper()
	for _, c := range e.on {
		if c.Name == "c" || c.Name == "d" {
			continue
		}
		if times := h.countedUnits(c, "", e.at); len(times) > c.Limit {
			t.Fatalf("%d units of %q within %v, want at most %d", len(times), c.Name, c.Window, c.Limit)
		}
	}
}

// randomCall returns a call for one of four recipients. Callers share units but not holders.
func randomCall(random *rand.Rand, caller string) (slot string, e event) {
	recipient := random.IntN(4)
	slot = "recipient " + strconv.Itoa(recipient)
	all := []Cap{
		{Name: "a", Key: slot + "/a", Slot: slot, Limit: 2, Window: 4 * time.Millisecond},
		{Name: "b", Key: slot + "/b", Slot: slot, Limit: 3, Window: 10 * time.Millisecond},
		{Name: "c", Key: slot + "/c", Slot: slot, Limit: 5, Window: 25 * time.Millisecond},
		{Name: "d", Key: slot + "/c", Slot: slot, Limit: 8, Window: 60 * time.Millisecond},
	}
	if recipient == 0 {
		// A slow machine may never fill the short windows. These outlast the test, so they deny calls at any speed.
		for i := range all {
			all[i].Window += time.Hour
		}
	}
	e = event{unit: strconv.Itoa(random.IntN(12)), holder: caller + "/" + strconv.Itoa(random.IntN(2)), refund: random.IntN(4) == 0, on: all}
	if random.IntN(2) == 0 {
		e.on = all[random.IntN(len(all)):][:1]
	}
	return slot, e
}

func TestRedis_AgreesWithTheModel(t *testing.T) {
	t.Parallel()
	t.Run("standalone", func(t *testing.T) {
		t.Parallel()
		testRedisAgreesWithTheModel(t, servertest.SharedRedis(t).URL())
	})
	t.Run("cluster", func(t *testing.T) {
		testkit.RequireThorough(t)
		t.Parallel()
		testRedisAgreesWithTheModel(t, servertest.NewRedisCluster(t).URL())
	})
}
