// Package failing decides whether a message type is failing on a channel, whatever the cause and the traffic.
//
// It replays a week of stored counts through a score that failures raise and successes lower. A type is failing from the
// moment the score reaches a limit until it is zero again. The result depends only on the counts, so it is the same on
// every node and after a restart.
//
// A fixed share of the latest messages would be simpler, but with 8% of SMS undelivered, a quarter of some 20 consecutive
// messages fail many times a month.
package failing

import (
	"math/bits"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

const (
	// MaxReceiptDelay is how soon after a send a receipt must report its failure to be counted.
	MaxReceiptDelay = 15 * time.Minute
	// receiptWindow is the period whose successes a failed receipt is weighed against.
	receiptWindow = 2 * MaxReceiptDelay

	// lookback is how far back the counts reach.
	lookback = 7 * 24 * time.Hour
	// maxAge ends a failure if the type is no longer sent. It outlasts the gap between two runs of a daily job.
	maxAge = 26 * time.Hour

	// The score's limit grows with the traffic, because more messages make a long run of bad luck more likely.
	minLimit         = 8
	limitPerDoubling = 2

	// A failure is total after totalStreak failures in a row, or with totalRatio failures for each success.
	// recoverySuccesses in a row end it, so that an operator can confirm a fix with a few messages.
	totalStreak       = 8
	totalRatio        = 9
	recoverySuccesses = 3

	// Late failures count only if there is one for every promptPerLate successes and dead addresses.
	promptPerLate = 4
)

// Counts holds the outcomes of one type and channel in one interval.
type Counts struct {
	From time.Time
	// OK counts sent deliveries, and Failed those that were rejected or have an unknown outcome.
	OK, Failed int64
	// Routine failures are normal unless they affect nearly all deliveries. Their address is dead, or has just failed before.
	Routine int64
	// Late failures, such as expiries, are known only after the deliveries that were accepted with them have succeeded.
	// LateRoutine failures are both late and routine.
	Late, LateRoutine int64
	// Bounced and BouncedRoutine are the parts of Late and LateRoutine that receipts have reported.
	Bounced, BouncedRoutine int64
	// Delayed and DelayedRoutine are the parts of Failed and Routine that were counted while their deliveries still waited.
	Delayed, DelayedRoutine int64
	// LateDelayed and LateDelayedRoutine are the same parts of Late and LateRoutine.
	LateDelayed, LateDelayedRoutine int64
	// Capped is true if some late failures are retries that a frequency cap dropped.
	Capped bool
	// Reason is the most frequent reason of the failures.
	Reason notifier.Reason
}

// Run describes a failure, from its first failed delivery to its latest.
type Run struct {
	// First and Last are the starts of the intervals in which those deliveries ended.
	First, Last time.Time
	OK, Failed  int64
	// Delayed is the part of Failed that was counted while its deliveries still waited.
	Delayed int64
	// Capped is true if a frequency cap dropped the retries of some deliveries.
	Capped bool
}

// Ended returns the number of deliveries that ended in a failure.
func (r Run) Ended() int64 { return max(0, r.Failed-r.Delayed) }

// weights are the points that each outcome adds to a score. The ratio of a failure's to a success's sets the share of
// failures above which the score rises.
type weights struct{ ok, failed, routine int64 }

// judge reports whether a type is failing on a channel. series is oldest first, and lifetime is the type's expires_after.
func judge(series []Counts, ch notifier.Channel, lifetime time.Duration, now time.Time) (run Run, failing bool) {
	series = resolveLate(series, lifetime, now)
	// The receivers of webhooks and Web Push fail independently, and one of them can account for much of the traffic.
	if ch != notifier.ChannelWebhook && ch != notifier.ChannelWebPush {
		overAQuarter := weights{ok: -1, failed: 3}
		if run, failing = replay(series, overAQuarter, now); failing {
			return run, true
		}
	}
	nearlyAll := weights{ok: -4, failed: 1, routine: 1}
	return replay(series, nearlyAll, now)
}

// resolveLate returns a copy of series in which late failures are added to the others, but only where the preceding
// window has few normal outcomes. Otherwise the stragglers of a campaign, which expire alone, would look like a total failure.
//
// The window covers the type's lifetime. But a receipt follows its send within minutes, so it also counts if only the last
// receiptWindow has few normal outcomes.
func resolveLate(series []Counts, lifetime time.Duration, now time.Time) []Counts {
	overLifetime := lateAreFrequent(series, lifetime+receiptWindow, now)
	recently := lateAreFrequent(series, receiptWindow, now)
	resolved := slices.Clone(series)
	for i := range resolved {
		c := &resolved[i]
		switch {
		case overLifetime[i]:
			c.Failed += c.Late
			c.Routine += c.LateRoutine
			c.Delayed += c.LateDelayed
			c.DelayedRoutine += c.LateDelayedRoutine
		case recently[i]:
			c.Failed += c.Bounced
			c.Routine += c.BouncedRoutine
		}
	}
	return resolved
}

// lateAreFrequent reports for each interval whether the preceding window has enough late failures for them to count.
func lateAreFrequent(series []Counts, window time.Duration, now time.Time) []bool {
	frequent := make([]bool, len(series))
	var prompt, late int64
	oldest := 0
	for i, c := range series {
		prompt += c.OK + c.Routine
		late += c.Late + c.LateRoutine
		for ; c.From.Sub(series[oldest].From) > window; oldest++ {
			prompt -= series[oldest].OK + series[oldest].Routine
			late -= series[oldest].Late + series[oldest].LateRoutine
		}
		// The successes that belong to an old failure may have dropped out of the series.
		age := now.Sub(c.From)
		truncated := age > maxAge && age+window > lookback
		frequent[i] = promptPerLate*late >= prompt && !truncated
	}
	return frequent
}

// replay computes the score over series. It returns the latest run of failures, and whether that has not ended.
func replay(series []Counts, w weights, now time.Time) (run Run, failing bool) {
	limit := scoreLimit(series)
	var score, failedInARow, okInARow int64
	for _, c := range series {
		if score == 0 {
			run = Run{First: c.From}
			failedInARow = 0
			okInARow = 0
		}
		failed := c.Failed
		delayed := c.Delayed
		if w.routine > 0 {
			failed += c.Routine
			delayed += c.DelayedRoutine
		}
		// The order within an interval is unknown, so its successes are taken to precede its failures.
		okInARow += c.OK
		if failed > 0 {
			if okInARow > 0 {
				failedInARow = 0
			}
			failedInARow += failed
			if run.Failed > 0 { // a run starts with a failure
				run.OK += okInARow
			}
			run.Last = c.From
			run.Failed += failed
			run.Delayed += delayed
			run.Capped = run.Capped || c.Capped
			okInARow = 0
		}
		score += w.ok*c.OK + w.failed*c.Failed + w.routine*c.Routine
		score = min(max(score, 0), limit)
		total := failedInARow >= totalStreak || run.Failed >= totalRatio*run.OK
		if failing && total && okInARow >= recoverySuccesses {
			score = 0
		}
		failing = score == limit || failing && score > 0
	}
	return run, failing && now.Sub(run.Last) < maxAge
}

func scoreLimit(series []Counts) int64 {
	var ok int64
	for _, c := range series {
		ok += c.OK
	}
	return max(minLimit, limitPerDoubling*int64(bits.Len64(uint64(ok))))
}
