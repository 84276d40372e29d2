package dashboard

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// The overview counts the last day, in steps that the chart shows.
const (
	tallyTime = 24 * time.Hour
	tallyStep = 15 * time.Minute
	// tallyGroup is how many steps a row of the chart's table has.
	tallyGroup = 4
)

// counts are what became of deliveries. Each number is one group of states.
type counts struct{ Accepted, Sent, Unknown, Failed, Held int64 }

// add counts what ended, or was accepted, under the state that it has in a Tally.
func (c *counts) add(s notifier.State, n int64) {
	switch s {
	case notifier.StatePending:
		c.Accepted += n
	case notifier.StateSent:
		c.Sent += n
	case notifier.StateUnknown:
		c.Unknown += n
	case notifier.StateRejected, notifier.StateExpired, notifier.StateDead:
		c.Failed += n
	case notifier.StateSuppressed, notifier.StateCancelled:
		c.Held += n
	case notifier.StateDelivered, notifier.StateSending:
		// What was delivered has been counted when it was sent.
	}
}

func (c *counts) merge(o counts) {
	c.Accepted, c.Sent, c.Unknown, c.Failed, c.Held = c.Accepted+o.Accepted, c.Sent+o.Sent, c.Unknown+o.Unknown, c.Failed+o.Failed, c.Held+o.Held
}

// known keeps what was settled of the unknown from being more than there were: a process
// that was killed took the last it had counted along.
func (c *counts) known() { c.Unknown = max(c.Unknown, 0) }

// bad is by what the worst stands first.
func (c *counts) bad() int64 { return c.Unknown + c.Failed }

// lane is a type on a channel.
type lane struct {
	Type    string
	Channel notifier.Channel
	counts
}

// day is what became of deliveries in the last day.
type day struct {
	counts
	Repeats int64
	Lanes   []lane
	// Hours are the chart as a table, the newest first, without those in which nothing
	// happened.
	Hours []hour
	// Chart is the data of the chart.
	Chart string
}

type hour struct {
	From timestamp
	counts
}

// chart has a number for each step since a time, in seconds.
type chart struct {
	Start   int64   `json:"start"`
	Step    int64   `json:"step"`
	Sent    []int64 `json:"sent"`
	Unknown []int64 `json:"unknown"`
	Failed  []int64 `json:"failed"`
}

// sumUp adds up the tallies since a time that a caller may see.
func sumUp(all []notifier.Tally, who *calls.Caller, since, now time.Time) *day {
	d := &day{}
	lanes := map[[2]string]*lane{}
	steps := make([]counts, int(tallyTime/tallyStep))
	for _, t := range all {
		at := int(t.From.Sub(since) / tallyStep)
		if who.MayType(t.Type) != nil || t.From.Before(since) || at >= len(steps) {
			continue
		}
		if t.State == "" {
			d.Repeats += t.Count
			continue
		}
		key := [2]string{t.Type, string(t.Channel)}
		if lanes[key] == nil {
			lanes[key] = &lane{Type: t.Type, Channel: t.Channel}
		}
		lanes[key].add(t.State, t.Count)
		steps[at].add(t.State, t.Count)
	}
	for i := range steps {
		steps[i].known()
	}
	for _, l := range lanes {
		l.known()
		d.Lanes = append(d.Lanes, *l)
	}
	slices.SortFunc(d.Lanes, func(a, b lane) int {
		return cmp.Or(cmp.Compare(b.bad(), a.bad()), cmp.Compare(b.Accepted, a.Accepted), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Channel, b.Channel))
	})
	d.draw(steps, since, now)
	return d
}

// draw makes the chart and its table of the steps.
func (d *day) draw(steps []counts, since, now time.Time) {
	c := chart{Start: since.Unix(), Step: int64(tallyStep / time.Second)}
	var group counts
	for i, s := range steps {
		d.merge(s)
		group.merge(s)
		c.Sent, c.Unknown, c.Failed = append(c.Sent, s.Sent), append(c.Unknown, s.Unknown), append(c.Failed, s.Failed)
		if i%tallyGroup == tallyGroup-1 {
			if group != (counts{}) {
				d.Hours = append(d.Hours, hour{newTimestamp(since.Add(time.Duration(i+1-tallyGroup)*tallyStep), now), group})
			}
			group = counts{}
		}
	}
	slices.Reverse(d.Hours)
	text, err := json.Marshal(c)
	if err != nil {
		panic(err) // there are only numbers in it
	}
	d.Chart = string(text)
}
