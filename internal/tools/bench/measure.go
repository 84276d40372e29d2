package bench

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Rounds is into how many turns a measurement is cut. The sides take them
// alternately, so that whatever else the machine does meets all of them.
const Rounds = 5

// turns calls one for each side in each round, every second round backwards.
func (b *Run) turns(sides []*side, one func(s *side) error) error {
	sides = slices.Clone(sides)
	for i := range Rounds {
		for _, s := range sides {
			done := b.Working(time.Now(), "bench: round %d of %d, %s", i+1, Rounds, label(s.name))
			err := one(s)
			done()
			if err != nil {
				return err
			}
		}
		slices.Reverse(sides)
	}
	return nil
}

// single is what one notification takes when nothing else is under way.
func (b *Run) single(ctx context.Context) error {
	took, commits := map[*side][]time.Duration{}, map[*side]float64{}
	err := b.turns(b.sides(), func(s *side) error {
		before, err := b.counters(ctx, s)
		if err != nil {
			return err
		}
		for until := time.Now().Add(b.Duration / Rounds / 2); time.Now().Before(until); {
			start := time.Now()
			// A bare chain pays no heed to the wait: its answer is that.
			if err := b.load.send(ctx, s, start, "Prefer", "wait=10"); err != nil {
				return err
			}
			took[s] = append(took[s], time.Since(start))
		}
		after, err := b.counters(ctx, s)
		commits[s] += after.commits - before.commits
		return err
	})
	if err != nil {
		return err
	}
	for _, s := range b.sides() {
		b.report.Single = append(b.report.Single, Single{
			Side: s.name, Sends: len(took[s]), Latency: latencyOf(took[s]), CommitsPerSend: commits[s] / float64(len(took[s])),
		})
	}
	return nil
}

// steady is how long acceptance, and the way to the provider, take at a rate
// that does not wait for answers.
func (b *Run) steady(ctx context.Context) error {
	b.report.Rate = b.Rate
	for _, s := range b.sides() {
		before, err := b.counters(ctx, s)
		if err != nil {
			return err
		}
		from := b.load.booked()
		done := b.Working(time.Now(), "bench: %s, for %s", label(s.name), b.Duration)
		err = b.load.open(ctx, s, b.Rate, b.Duration)
		done()
		if err != nil {
			return err
		}
		to := b.load.booked()
		if err := b.awaitSent(ctx, s, before.sent+float64(to-from)); err != nil {
			return err
		}
		if err := b.readLog(); err != nil {
			return err
		}
		var accept, wire []time.Duration
		for _, x := range b.load.shots[from:to] {
			accept = append(accept, time.Duration(x.answered-x.at))
			if x.wire != 0 {
				wire = append(wire, time.Duration(x.wire-x.at))
			}
		}
		b.report.Steady = append(b.report.Steady, Steady{Side: s.name, Accept: latencyOf(accept), Wire: latencyOf(wire)})
	}
	return nil
}

// counters are what is read of a server's metrics.
type counters struct{ sent, commits, roundTrips float64 }

// counters reads the metrics; a bare chain has none.
func (b *Run) counters(ctx context.Context, s *side) (c counters, err error) {
	if s.bare {
		return c, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.base+"/metrics", nil)
	if err != nil {
		return c, fmt.Errorf("read the metrics: %w", err)
	}
	if b.Key != "" {
		req.Header.Set("Authorization", "Bearer "+b.Key)
	}
	resp, err := b.http.Do(req)
	if err != nil {
		return c, fmt.Errorf("read the metrics: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return c, fmt.Errorf("read the metrics: %s returned %s", req.URL, resp.Status)
	}
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		if err := c.add(lines.Text(), s.typ); err != nil {
			return c, err
		}
	}
	return c, lines.Err()
}

// add takes in one line of the text format.
func (c *counters) add(line, typ string) error {
	name, value, _ := strings.Cut(line, " ")
	into := (*float64)(nil)
	switch {
	case name == "notifier_ledger_commits_total":
		into = &c.commits
	case name == "notifier_redis_round_trips_total":
		into = &c.roundTrips
	case strings.HasPrefix(name, "notifier_finished_total{") &&
		strings.Contains(name, `state="sent"`) && strings.Contains(name, `type="`+typ+`"`):
		into = &c.sent
	default:
		return nil
	}
	n, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return fmt.Errorf("read the metric %s: %w", name, err)
	}
	*into += n
	return nil
}

const (
	sentEvery    = 25 * time.Millisecond
	sentPatience = time.Minute
)

// awaitSent waits until so many of the side's type have been sent. What ends
// otherwise, or not at all, is a minute without progress.
func (b *Run) awaitSent(ctx context.Context, s *side, want float64) error {
	if s.bare {
		return nil // answered is sent
	}
	tick := time.NewTicker(sentEvery)
	defer tick.Stop()
	last, since := -1.0, time.Now()
	for {
		c, err := b.counters(ctx, s)
		switch {
		case err != nil:
			return err
		case c.sent >= want:
			return nil
		case c.sent > last:
			last, since = c.sent, time.Now()
		case time.Since(since) > sentPatience:
			return fmt.Errorf("%s: %.0f notifications have not been sent after %s without progress", s.name, want-c.sent, sentPatience)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
