package failing

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit"
)

// shares holds the probability of each way in which a message fails.
type shares struct {
	refused, deadAddress float64
	// undelivered messages are sent, and have a failed receipt two minutes later.
	undelivered, expired float64
}

// site generates random traffic of one type.
type site struct {
	*rand.Rand
	perDay   float64
	lifetime time.Duration
	events   []event
}

type event struct {
	at    time.Time
	state tally.Metric
}

func (s *site) send(at time.Time, p shares) {
	switch r := s.Float64(); {
	case r < p.refused:
		s.events = append(s.events, event{at, tally.Failed})
	case r < p.refused+p.deadAddress:
		s.events = append(s.events, event{at, tally.Routine})
	case r < p.refused+p.deadAddress+p.undelivered:
		s.events = append(s.events, event{at, tally.OK}, event{at.Add(2 * time.Minute), bounced})
	case r < p.refused+p.deadAddress+p.undelivered+p.expired:
		s.events = append(s.events, event{at.Add(s.lifetime), tally.Late})
	default:
		s.events = append(s.events, event{at, tally.OK})
	}
}

// nextArrival returns the time of the next message. Noon has nine times the traffic of midnight.
func (s *site) nextArrival(at time.Time) time.Time {
	const swing = 0.8
	for {
		at = at.Add(time.Duration(s.ExpFloat64() * float64(day) / (s.perDay * (1 + swing))))
		phase := 2 * math.Pi * float64(at.Sub(start)) / float64(day)
		if s.Float64()*(1+swing) < 1-swing*math.Cos(phase) {
			return at
		}
	}
}

func (s *site) sendSteadily(until time.Time, p shares) {
	for at := s.nextArrival(start); at.Before(until); at = s.nextArrival(at) {
		s.send(at, p)
	}
}

// weekly calls do at ten in the morning, once a week.
func weekly(until time.Time, do func(time.Time)) {
	for at := start.Add(10 * time.Hour); at.Before(until); at = at.Add(7 * day) {
		do(at)
	}
}

// firstAlarm stores the site's events, and returns the first failure that a monitor would see after the first week.
func (s *site) firstAlarm(stored *counts, pollInterval time.Duration) []Failure {
	s.storeFirstWeek(stored)
	anyFailed := false // only a failure can raise an alarm, so other polls are skipped
	for i, e := range s.events {
		stored.addOutcome(e.at, e.state, 1)
		anyFailed = anyFailed || e.state != tally.OK
		poll := e.at.Truncate(pollInterval).Add(pollInterval)
		if !anyFailed || i+1 < len(s.events) && s.events[i+1].at.Before(poll) {
			continue
		}
		anyFailed = false
		if found := stored.find(poll); len(found) > 0 {
			return found
		}
	}
	return nil
}

// After a first week that fills the history, a month of ordinary failures raises no alarm.
func TestRule_HealthyMonths(t *testing.T) {
	t.Parallel()
	end := start.Add(37 * day)
	type size struct {
		perDay float64
		months uint64
		poll   time.Duration
	}
	sizes := testkit.Size(
		[]size{{5, 10, time.Minute}, {50, 1, time.Minute}},
		[]size{{5, 10, time.Minute}, {50, 10, time.Minute}, {10_000, 1, 5 * time.Minute}})
	for _, c := range []struct {
		name     string
		channel  notifier.Channel
		lifetime time.Duration
		play     func(*site)
	}{
		{"5% refusals", notifier.ChannelEmail, 0, func(s *site) { s.sendSteadily(end, shares{refused: 0.05}) }},
		{"30% dead tokens", notifier.ChannelFCM, 0, func(s *site) { s.sendSteadily(end, shares{deadAddress: 0.3}) }},
		{"8% undelivered SMS", notifier.ChannelSMS, 0, func(s *site) { s.sendSteadily(end, shares{undelivered: 0.08}) }},
		{"five codes to a landline", notifier.ChannelSMS, 0, func(s *site) {
			s.sendSteadily(end, shares{refused: 0.02})
			weekly(end, func(at time.Time) {
				s.events = append(s.events, event{at, tally.Failed})
				for i := range 4 {
					s.events = append(s.events, event{at.Add(time.Duration(i+1) * time.Minute), tally.Routine})
				}
			})
		}},
		{"a weekly campaign to a stale list", notifier.ChannelEmail, day, func(s *site) {
			weekly(end, func(at time.Time) {
				for range int(7 * s.perDay) {
					delay := time.Duration(s.Int64N(int64(5 * time.Minute)))
					s.send(at.Add(delay), shares{refused: 0.03, deadAddress: 0.3, undelivered: 0.03, expired: 0.03})
				}
			})
		}},
	} {
		for _, size := range sizes {
			t.Run(fmt.Sprintf("%s at %g a day", c.name, size.perDay), func(t *testing.T) {
				t.Parallel()
				for seed := range size.months {
					s := &site{Rand: rand.New(rand.NewPCG(seed, 1)), perDay: size.perDay, lifetime: cmp.Or(c.lifetime, time.Hour)}
					c.play(s)
					stored := newCounts(t, c.channel, s.lifetime)
					if found := s.firstAlarm(stored, size.poll); found != nil {
						t.Errorf("seed %d: got the false alarm %+v", seed, found)
					}
				}
			})
		}
	}
}

// storeFirstWeek moves the events of the first week to stored, and returns the week's end.
func (s *site) storeFirstWeek(stored *counts) time.Time {
	slices.SortFunc(s.events, func(a, b event) int { return a.at.Compare(b.at) })
	end := start.Add(lookback)
	for len(s.events) > 0 && s.events[0].at.Before(end) {
		stored.addOutcome(s.events[0].at, s.events[0].state, 1)
		s.events = s.events[1:]
	}
	return end
}

func TestRule_TotalRefusal(t *testing.T) {
	t.Parallel()
	limits := map[float64]int{5: 10, 50: 10, 200: 10}
	if testkit.Thorough() {
		limits[10_000] = 20 // the successes of the minute in which the refusals begin also count
	}
	for perDay, reportedWithin := range limits {
		t.Run(fmt.Sprintf("%g a day", perDay), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(10) {
				s := &site{Rand: rand.New(rand.NewPCG(seed, 2)), perDay: perDay, lifetime: time.Hour}
				s.sendSteadily(start.Add(lookback), shares{refused: 0.02})
				stored := newCounts(t, notifier.ChannelEmail, s.lifetime)
				at := s.storeFirstWeek(stored)
				isFailingAfter := func(state tally.Metric) bool {
					at = s.nextArrival(at)
					stored.add(at, state, notifier.ReasonNone, 1)
					return len(stored.find(at)) > 0
				}
				for refused := 1; refused <= 30; refused++ {
					if !isFailingAfter(tally.Failed) && refused >= reportedWithin {
						t.Fatalf("seed %d: not reported after %d refusals", seed, refused)
					}
				}
				at = at.Add(time.Minute) // the time to fix the cause
				for sent := 1; sent <= 50; sent++ {
					if isFailingAfter(tally.OK) && sent >= 3 {
						t.Fatalf("seed %d: still reported after %d successes", seed, sent)
					}
				}
			}
		})
	}
}
