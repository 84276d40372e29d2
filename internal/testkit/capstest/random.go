package capstest

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/notifier/notifier/caps"
)

// model is a naive reference implementation of a cap store. It holds the time of every unrefunded spend, by counter,
// unit (one counted send) and holder (a delivery that shares the unit).
type model map[share]moment

type share struct{ scope, unit, holder string }

// moment is the interval in which a call was executed. With a real clock, the exact time is unknown.
type moment struct{ first, last time.Duration }

// lastSpends returns the time of each unit's latest spend on a counter.
func (m model) lastSpends(scope string) map[string]moment {
	units := map[string]moment{}
	for s, at := range m {
		if s.scope == scope {
			known := units[s.unit]
			units[s.unit] = moment{max(known.first, at.first), max(known.last, at.last)}
		}
	}
	return units
}

// predictSpend reports whether a spend must be granted (yes) or denied (no). Both are false if the result depends on
// exact timing, because another unit leaves the window at about that time.
func (m model) predictSpend(unit string, now moment, on []caps.Cap) (yes, no bool) {
	yes = true
	for _, c := range on {
		surely, perhaps := 0, 0
		for u, at := range m.lastSpends(c.Key) {
			if u == unit {
				continue
			}
			if at.first+c.Window > now.last {
				surely++
			}
			if at.last+c.Window > now.first {
				perhaps++
			}
		}
		yes = yes && perhaps < c.Limit
		no = no || surely >= c.Limit
	}
	return yes, no
}

// Random spends, retries, refunds and pauses agree with the model: no window exceeds its limit, and no unit
// is denied needlessly. Pauses are whole units of time, so that they hit window boundaries.
func randomAgreesWithTheModel(s *script) {
	steps, pauses := 3000, 3000
	clock := func() time.Duration { return 0 }
	real := s.Beside() > 0
	if real {
		// With a real clock, pauses are slow and cannot hit window boundaries exactly, so run fewer.
		steps, pauses = 400, 6
		began := time.Now()
		clock = func() time.Duration { return time.Since(began) }
	}
	random := rand.New(rand.NewPCG(1, 2))
	m := model{}
	var passed time.Duration // the fake clock
	all := []caps.Cap{
		{Name: "a", Key: "a", Slot: "slot", Limit: 2, Window: 3 * second},
		{Name: "b", Key: "b", Slot: "slot", Limit: 3, Window: 5 * second},
		{Name: "c", Key: "c", Slot: "slot", Limit: 5, Window: 8 * second},
	}
	for step := range steps {
		on := all[random.IntN(len(all)):][:1]
		if random.IntN(2) == 0 {
			on = all
		}
		unit, holder := strconv.Itoa(random.IntN(9)), strconv.Itoa(random.IntN(2))
		switch random.IntN(8) {
		case 0, 1:
			s.mustRefund(unit, holder, on...)
			for _, c := range on {
				delete(m, share{c.Key, unit, holder})
			}
		case 2:
			if pauses > 0 {
				pauses--
				s.Pass(second)
				if !real {
					passed += second
				}
			}
		default:
			before := passed + clock()
			d := s.mustSpend(unit, holder, on...)
			now := moment{before, passed + clock()}
			if yes, no := m.predictSpend(unit, now, on); d.Granted && no || !d.Granted && yes {
				s.Fatalf("step %d: unit %s by %s on %v: got %+v, want granted %v; spent: %v", step, unit, holder, on, d, yes, m)
			}
			for _, c := range on {
				if d.Granted {
					m[share{c.Key, unit, holder}] = now
				}
			}
		}
	}
}
