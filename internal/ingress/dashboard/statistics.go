package dashboard

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// figures are sums of tallies. Requests count when they arrive, and deliveries when they finish.
type figures struct {
	// Requests, by result.
	Notifications, Replays, Rejected, KeyConflicts int64
	// Created counts new deliveries, including redrives.
	Created int64
	// Each finished delivery is in exactly one of these. Failed counts rejected, expired and dead deliveries, even if
	// they were redriven, and unknown ones that were resolved as not sent. Skipped counts cancelled and suppressed ones.
	Sent, Unknown, Failed, Skipped int64
	// BypassedSteps counts the steps that their routes did not need or abandoned, and the redrives that were not needed.
	// They are not among the finished deliveries, because another delivery has their message's outcome.
	BypassedSteps int64
	// Subsets of the finished deliveries. One that is both possibly duplicated and possibly lost counts only as lost.
	PossiblyDuplicated, PossiblyLost, Capped, Expired int64
	// These paths list the deliveries behind the figures. They are empty for an interval.
	SentPath, FailedPath, DuplicatedPath, LostPath string

	rejectedByCode map[notifier.Reason]int64
	timeToSend     [len(tally.Buckets)]int64
}

func (f *figures) add(t *ledger.Tally) {
	switch t.Metric {
	case tally.Deliveries, tally.Corrections:
		f.addDeliveries(t)
	case tally.Notifications:
		f.Notifications += t.Count
	case tally.Replays:
		f.Replays += t.Count
	case tally.RejectedRequests:
		if f.Rejected += t.Count; f.rejectedByCode == nil {
			f.rejectedByCode = map[notifier.Reason]int64{}
		}
		f.rejectedByCode[t.Reason] += t.Count
	case tally.KeyConflicts:
		f.KeyConflicts += t.Count
	case tally.ResolvedNotSent:
		f.Failed += t.Count
	case tally.PossiblyDuplicated:
		f.PossiblyDuplicated += t.Count
	case tally.PossiblyLost:
		f.PossiblyLost += t.Count
	case tally.TimeToSend:
		if i := slices.Index(tally.Buckets[:], t.Above); i >= 0 {
			f.timeToSend[i] += t.Count
		}
	case tally.OK, tally.Failed, tally.Routine, tally.Late, tally.LateRoutine: // these belong to another series
	}
}

func (f *figures) addDeliveries(t *ledger.Tally) {
	switch t.State {
	case notifier.StateSending, notifier.StateDelivered: // already counted as created and as sent
	case notifier.StatePending:
		f.Created += t.Count
	case notifier.StateSent:
		f.Sent += t.Count
	case notifier.StateUnknown:
		f.Unknown += t.Count
	case notifier.StateExpired:
		f.Failed += t.Count
		f.Expired += t.Count
	case notifier.StateRejected, notifier.StateDead:
		f.Failed += t.Count
	case notifier.StateSuppressed, notifier.StateCancelled:
		f.addWithheld(t)
	}
}

// addWithheld adds a tally of suppressed or cancelled deliveries.
func (f *figures) addWithheld(t *ledger.Tally) {
	if t.Reason == notifier.ReasonGaveUp {
		f.BypassedSteps += t.Count
		return
	}
	f.Skipped += t.Count
	if t.Reason == notifier.ReasonCapped {
		f.Capped += t.Count
	}
}

// setPaths links the figures to the deliveries of a type or, if typ is empty, of all types.
func (f *figures) setPaths(typ string, since time.Time) {
	f.SentPath = figurePath("state", sentStates, typ, since)
	f.FailedPath = figurePath("state", failedStates, typ, since)
	f.DuplicatedPath = figurePath("possibly", string(notifier.PossiblyDuplicated), typ, since)
	f.LostPath = figurePath("possibly", string(notifier.PossiblyLost), typ, since)
}

// correctableCounts returns the figures that later evidence can reduce. They can be negative if a
// crash lost the original count.
func (f *figures) correctableCounts() [5]*int64 {
	return [...]*int64{&f.Sent, &f.Unknown, &f.Failed, &f.PossiblyDuplicated, &f.PossiblyLost}
}

// Finished returns the number of deliveries that ended, apart from the bypassed steps.
func (f *figures) Finished() int64 { return f.Sent + f.Unknown + f.Failed + f.Skipped }

// MoreEndedThanCreated reports whether the counts include deliveries whose creation was not counted.
func (f *figures) MoreEndedThanCreated() bool { return f.Finished()+f.BypassedSteps > f.Created }

// TopRejection returns the most frequent error code of the rejected requests, or "" if there are none.
func (f *figures) TopRejection() (top notifier.Reason) {
	for code, n := range f.rejectedByCode {
		if most := f.rejectedByCode[top]; n > most || n == most && code < top {
			top = code
		}
	}
	return top
}

// percentileBucket returns the bucket that holds a percentile of the time to send, or -1 if
// there were no attempts.
func (f *figures) percentileBucket(percent int64) int {
	var total, seen int64
	for _, n := range f.timeToSend {
		total += n
	}
	for i, n := range f.timeToSend {
		if seen += n; n > 0 && seen*100 >= total*percent {
			return i
		}
	}
	return -1
}

// TimeToSend formats a percentile of the time to send.
func (f *figures) TimeToSend(percent int64) string { return bucketLabel(f.percentileBucket(percent)) }

func bucketLabel(i int) string {
	switch i {
	case -1:
		return "–"
	case len(tally.Buckets) - 1:
		return "> " + formatDuration(tally.Buckets[i])
	}
	return "≤ " + formatDuration(tally.Buckets[i+1])
}

// statistics holds the figures of a time range in total, by type and by interval.
type statistics struct {
	Total     figures
	Types     []*typeFigures
	Step      time.Duration
	Intervals []interval
}

type typeFigures struct {
	Type string
	// Order is empty if the type no longer has a policy.
	Order notifier.Order
	figures
}

type interval struct {
	From time.Time
	figures
}

// sumTallies sums the tallies that the caller may access over n intervals.
func sumTallies(tallies []ledger.Tally, who *calls.Caller, since time.Time, step time.Duration, n int) *statistics {
	s := &statistics{Step: step, Intervals: make([]interval, n)}
	byType := map[string]*typeFigures{}
	for i := range tallies {
		t := &tallies[i]
		at := int(t.From.Sub(since) / step)
		if t.From.Before(since) || at >= n || who.RequireType(t.Type) != nil {
			continue
		}
		if byType[t.Type] == nil {
			byType[t.Type] = &typeFigures{Type: t.Type}
			s.Types = append(s.Types, byType[t.Type])
		}
		byType[t.Type].add(t)
		s.Intervals[at].add(t)
		s.Total.add(t)
	}
	for i := range s.Intervals {
		s.Intervals[i].From = since.Add(time.Duration(i) * step)
		for _, figure := range s.Intervals[i].correctableCounts() {
			*figure = max(*figure, 0)
		}
	}
	s.Total.setPaths("", since)
	for _, t := range s.Types {
		t.setPaths(t.Type, since)
		for i, figure := range t.correctableCounts() {
			*s.Total.correctableCounts()[i] -= min(*figure, 0)
			*figure = max(*figure, 0)
		}
	}
	slices.SortFunc(s.Types, func(a, b *typeFigures) int {
		return cmp.Or(cmp.Compare(b.Unknown+b.Failed, a.Unknown+a.Failed), cmp.Compare(b.Created, a.Created), cmp.Compare(a.Type, b.Type))
	})
	return s
}

// Share formats n as a percentage of the finished deliveries. It never rounds to none or all.
func (s *statistics) Share(n int64) string {
	total := s.Total.Finished()
	percent := 100 * float64(n) / float64(max(1, total))
	switch {
	case n > 0 && percent < 0.1:
		return "< 0.1% of deliveries"
	case n < total && percent > 99.9:
		return "> 99.9% of deliveries"
	}
	return fmt.Sprintf("%.1f%% of deliveries", percent)
}

// ChartData returns the JSON that charts.js draws.
func (s *statistics) ChartData() (string, error) {
	var c struct {
		Times, Sent, Unknown, Failed, Skipped []int64
		// P50 and P95 are indexes into Buckets, or -1.
		P50, P95 []int
		Buckets  []string
	}
	for _, in := range s.Intervals {
		c.Times, c.Sent, c.Unknown = append(c.Times, in.From.Unix()), append(c.Sent, in.Sent), append(c.Unknown, in.Unknown)
		c.Failed, c.Skipped = append(c.Failed, in.Failed), append(c.Skipped, in.Skipped)
		c.P50, c.P95 = append(c.P50, in.percentileBucket(50)), append(c.P95, in.percentileBucket(95))
	}
	for i := range tally.Buckets {
		c.Buckets = append(c.Buckets, bucketLabel(i))
	}
	data, err := json.Marshal(c)
	return string(data), err
}
