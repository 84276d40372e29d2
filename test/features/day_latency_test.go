package features

import (
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

const (
	// maxSlowdown is the highest allowed ratio of a lived-in installation's latency to that of a new one.
	maxSlowdown = 3
	// A latency under unnoticeable passes at any ratio, because shared cores cannot resolve such differences.
	unnoticeable = 100 * time.Millisecond
	// maxBaseline is the highest allowed p99 of the new installation. On an overloaded machine, any ratio would pass.
	maxBaseline = 400 * time.Millisecond
)

// checkLatency compares the time from request to provider with that of a new installation.
//
// One stall of the machine decides a shift's p99, so the check takes the median of the shifts. A stall that a scenario
// causes is still detected, because the scenario recurs in every shift. A lasting slowdown in only one shift, as from
// the runaway or from retention, shows in that shift's p95, which has the same limit.
func (d *day) checkLatency(baseline *day) {
	for _, typ := range []string{"login_code", "payment_event"} {
		p95s, p99s := d.measureLatency(typ)
		_, baseP99s := baseline.measureLatency(typ)
		base := e2e.MedianDuration(baseP99s)
		if base > maxBaseline {
			d.t.Errorf("the median p99 of %s in the new installation is %s, want at most %s; repeat the test on an idle machine", typ, base, maxBaseline)
		}
		d.checkSlowdown("the median p99 of "+typ, e2e.MedianDuration(p99s), base)
		d.checkSlowdown("the highest p95 of "+typ, slices.Max(p95s), base)
	}
}

func (d *day) checkSlowdown(what string, livedIn, baseline time.Duration) {
	ratio := float64(livedIn) / float64(baseline)
	d.t.Logf("%s is %s, or %.2f times the median p99 of a new, healthy installation", what, livedIn, ratio)
	if ratio > maxSlowdown && livedIn >= unnoticeable {
		d.t.Errorf("%s is too high: want at most %d times, or under %s", what, maxSlowdown, unnoticeable)
	}
}

// measureLatency returns each shift's percentiles for the messages of a type to healthy addresses.
func (d *day) measureLatency(typ string) (p95s, p99s []time.Duration) {
	for i, shift := range d.shifts {
		var all []time.Duration
		slowest := make([]time.Duration, shift.end.Sub(shift.start)/time.Second+1)
		for _, m := range d.sent {
			if m.Type != typ || m.want != mustArrive || !shift.contains(m.sentAt) {
				continue
			}
			d.awaitFinished(m)
			arrival := d.arrivalOf(m)
			if arrival == nil {
				d.t.Fatalf("%s %s did not arrive", m.Type, m.id)
			}
			took := arrival.Time.Sub(m.sentAt).Round(10 * time.Microsecond)
			all = append(all, took)
			second := m.sentAt.Sub(shift.start) / time.Second
			slowest[second] = max(slowest[second], took.Round(time.Millisecond))
		}
		if len(all) == 0 {
			d.t.Fatalf("shift %d has no healthy %s to measure", i+1, typ)
		}
		slices.Sort(all)
		p95s = append(p95s, all[len(all)*95/100])
		p99s = append(p99s, e2e.P99(all))
		d.logProgress(fmt.Sprintf("shift %d, %d of %s: median %s, p95 %s, p99 %s, slowest in each second %v",
			i+1, len(all), typ, e2e.MedianDuration(all), p95s[i], p99s[i], slowest))
	}
	return p95s, p99s
}

// dayPeriod is the measured part of a shift.
type dayPeriod struct{ start, end time.Time }

func (p dayPeriod) contains(t time.Time) bool { return !t.Before(p.start) && !t.After(p.end) }
