package failing

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/policy"
)

const (
	// quarter is the longer of the two intervals for which the ledger stores counts.
	quarter = 15 * time.Minute
	// recent is how far back each query reaches. Older counts rarely change, and are read once a quarter.
	recent = 30 * time.Minute
)

// Tallier reads stored counts, oldest first.
type Tallier interface {
	Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) ([]ledger.Tally, error)
}

// Key identifies the deliveries of a message type on a channel.
type Key struct {
	Type    string
	Channel notifier.Channel
}

// Failure describes a type that is failing on a channel.
type Failure struct {
	Key
	Run
	// Reason is the usual reason of the failed deliveries.
	Reason notifier.Reason
	// Untried is true if no delivery can have ended since the latest failure, and none was counted while it still waited.
	// The cause may then be gone.
	Untried bool
}

// Finder finds failing types. The zero value is ready to use, and it is safe for concurrent use.
type Finder struct {
	mu        sync.Mutex
	histories map[string]history // by tenant
}

// history holds a tenant's counts before a time. It is not modified once it is cached.
type history struct {
	until  time.Time
	series map[Key][]Counts
}

// Find returns the failing types of a tenant or of tally.AllTenants, sorted by type and channel. It omits types that no
// longer have a policy. now is in ledger time.
func (f *Finder) Find(ctx context.Context, t Tallier, tenant string, policies *policy.Set, now time.Time) ([]Failure, error) {
	past, err := f.loadHistory(ctx, t, tenant, now)
	if err != nil {
		return nil, err
	}
	latest, err := t.Tallies(ctx, tally.Outcomes(tenant), past.until, time.Minute)
	if err != nil {
		return nil, fmt.Errorf("read recent outcomes: %w", err)
	}
	all := maps.Clone(past.series)
	for key, series := range toSeries(latest) {
		all[key] = slices.Concat(all[key], series)
	}
	var found []Failure
	for key, series := range all {
		p := policies.Policy(key.Type)
		if p == nil {
			continue
		}
		if run, failing := judge(series, key.Channel, p.ExpiresAfter, now); failing {
			found = append(found, Failure{key, run, usualReason(series, run), isUntried(series, run)})
		}
	}
	slices.SortFunc(found, func(a, b Failure) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Channel, b.Channel))
	})
	return found, nil
}

// isUntried computes Failure.Untried. A success in the interval of the latest failure may have followed that failure.
func isUntried(series []Counts, run Run) bool {
	latest := series[len(series)-1]
	return latest.From.Equal(run.Last) && latest.OK == 0 && run.Delayed == 0
}

// loadHistory returns a tenant's older counts, from the cache if it is current.
func (f *Finder) loadHistory(ctx context.Context, t Tallier, tenant string, now time.Time) (history, error) {
	until := now.Add(-recent).Truncate(quarter)
	f.mu.Lock()
	h := f.histories[tenant]
	f.mu.Unlock()
	if h.until.Equal(until) {
		return h, nil
	}
	h, err := readHistory(ctx, t, tenant, until, now)
	if err != nil {
		return history{}, fmt.Errorf("read earlier outcomes: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.histories == nil {
		f.histories = map[string]history{}
	}
	maps.DeleteFunc(f.histories, func(_ string, old history) bool { return !old.until.Equal(until) })
	f.histories[tenant] = h
	return h, nil
}

// readHistory reads counts by the minute for as long as a failure can last, and by the quarter before that. A quarter
// hides the order of its outcomes, so a failure that three successes have ended would otherwise return.
func readHistory(ctx context.Context, t Tallier, tenant string, until, now time.Time) (history, error) {
	minutesFrom := now.Add(-maxAge).Truncate(quarter)
	quarters, err := t.Tallies(ctx, tally.Outcomes(tenant), now.Add(-lookback), quarter)
	if err != nil {
		return history{}, err
	}
	minutes, err := t.Tallies(ctx, tally.Outcomes(tenant), minutesFrom, time.Minute)
	if err != nil {
		return history{}, err
	}
	return history{until, toSeries(slices.Concat(before(quarters, minutesFrom), before(minutes, until)))}, nil
}

// before returns the tallies whose interval starts before end.
func before(tallies []ledger.Tally, end time.Time) []ledger.Tally {
	if i := slices.IndexFunc(tallies, func(t ledger.Tally) bool { return !t.From.Before(end) }); i >= 0 {
		return tallies[:i]
	}
	return tallies
}

// toSeries groups tallies by type and channel, and sums each interval.
func toSeries(tallies []ledger.Tally) map[Key][]Counts {
	byKey := map[Key][]ledger.Tally{}
	for _, t := range tallies {
		key := Key{t.Type, t.Channel}
		byKey[key] = append(byKey[key], t)
	}
	series := make(map[Key][]Counts, len(byKey))
	for key, rest := range byKey {
		for len(rest) > 0 {
			interval := before(rest, rest[0].From.Add(time.Minute))
			series[key] = append(series[key], sumInterval(interval))
			rest = rest[len(interval):]
		}
	}
	return series
}

func sumInterval(tallies []ledger.Tally) Counts {
	c := Counts{From: tallies[0].From}
	var mostFailures int64
	for _, t := range tallies {
		switch t.Metric {
		case tally.OK:
			c.OK += t.Count
			continue
		case tally.Failed:
			c.Failed += t.Count
			c.Delayed += countDelayed(t)
		case tally.Routine:
			c.Routine += t.Count
			c.DelayedRoutine += countDelayed(t)
		case tally.Late:
			c.Late += t.Count
			c.Bounced += countBounced(t)
			c.LateDelayed += countDelayed(t)
		case tally.LateRoutine:
			c.LateRoutine += t.Count
			c.BouncedRoutine += countBounced(t)
			c.LateDelayedRoutine += countDelayed(t)
		case tally.Deliveries, tally.Corrections, tally.Notifications, tally.Replays, tally.KeyConflicts, tally.RejectedRequests,
			tally.ResolvedNotSent, tally.PossiblyDuplicated, tally.PossiblyLost, tally.TimeToSend:
			continue // these belong to another series
		}
		c.Capped = c.Capped || t.Reason == notifier.ReasonCapped
		if t.Count > mostFailures {
			mostFailures = t.Count
			c.Reason = t.Reason
		}
	}
	// Evidence can retract a failure that was never counted, as after a crash.
	c.Failed = max(c.Failed, 0)
	return c
}

func countDelayed(failures ledger.Tally) int64 {
	if !tally.IsWait(failures.Reason) {
		return 0
	}
	return failures.Count
}

// countBounced returns how many of a tally's late failures are failed receipts. Deliveries that expire or run out of
// attempts have other reasons.
func countBounced(late ledger.Tally) int64 {
	if late.Reason != notifier.ReasonRefused {
		return 0
	}
	return late.Count
}

// usualReason returns the reason of most failures in a run. A tie goes to the reason that reached its total last.
func usualReason(series []Counts, run Run) (usual notifier.Reason) {
	failures := map[notifier.Reason]int64{}
	for _, c := range series {
		if c.Reason == notifier.ReasonNone || c.From.Before(run.First) || c.From.After(run.Last) {
			continue
		}
		failures[c.Reason] += c.Failed + c.Routine + c.Late + c.LateRoutine
		if failures[c.Reason] >= failures[usual] {
			usual = c.Reason
		}
	}
	return usual
}
