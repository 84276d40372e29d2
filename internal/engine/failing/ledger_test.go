package failing

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/policy"
)

const (
	day      = 24 * time.Hour
	testType = "notice"
)

var start = time.Date(2030, 1, 7, 0, 0, 0, 0, time.UTC)

// counts stores one type's outcomes on one channel, by the minute and by the quarter, as a ledger does.
type counts struct {
	t        *testing.T
	channel  notifier.Channel
	policies *policy.Set
	byStep   map[time.Duration][]ledger.Tally
	finder   Finder
	// rowsRead is the number of tallies that queries have returned.
	rowsRead int
}

func newCounts(t *testing.T, channel notifier.Channel, lifetime time.Duration) *counts {
	t.Helper()
	text := "order: send_first\nchannels: [email]\nexpires_after: " + lifetime.String() + "\n"
	policies, _ := policy.Load(fstest.MapFS{"policies/" + testType + ".yaml": {Data: []byte(text)}}, "policies")
	if p := policies.Policy(testType); p == nil || p.ExpiresAfter != lifetime {
		t.Fatalf("got the policy %+v, want one that expires after %s", p, lifetime)
	}
	return &counts{t: t, channel: channel, policies: policies, byStep: map[time.Duration][]ledger.Tally{}}
}

// add counts n outcomes. It must be called in order of time.
func (c *counts) add(at time.Time, state tally.Metric, reason notifier.Reason, n int64) {
	for _, step := range []time.Duration{time.Minute, quarter} {
		rows, from := c.byStep[step], at.Truncate(step)
		interval := rows[firstFrom(rows, from):]
		if i := slices.IndexFunc(interval, func(t ledger.Tally) bool { return t.Metric == state && t.Reason == reason }); i >= 0 {
			interval[i].Count += n
			continue
		}
		c.byStep[step] = append(rows, ledger.Tally{From: from, Type: testType, Channel: c.channel, Metric: state, Reason: reason, Count: n})
	}
}

func firstFrom(rows []ledger.Tally, from time.Time) int {
	i, _ := slices.BinarySearchFunc(rows, from, func(t ledger.Tally, from time.Time) int { return t.From.Compare(from) })
	return i
}

func (c *counts) Tallies(_ context.Context, series tally.Series, since time.Time, step time.Duration) ([]ledger.Tally, error) {
	if series != tally.Outcomes("shop") {
		return nil, nil
	}
	rows := c.byStep[step]
	rows = rows[firstFrom(rows, since.Truncate(step)):]
	c.rowsRead += len(rows)
	return rows, nil
}

func (c *counts) find(now time.Time) []Failure {
	c.t.Helper()
	found, err := c.finder.Find(c.t.Context(), c, "shop", c.policies, now)
	if err != nil {
		c.t.Fatal(err)
	}
	return found
}

// bounced is the outcome of a failed receipt, for addOutcome.
const bounced tally.Metric = math.MaxUint8

func (c *counts) addOutcome(at time.Time, outcome tally.Metric, n int64) {
	if outcome == bounced {
		c.add(at, tally.Late, notifier.ReasonRefused, n)
		return
	}
	c.add(at, outcome, notifier.ReasonNone, n)
}
