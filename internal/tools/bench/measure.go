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

// Rounds is the number of parts that a measurement is split into. The targets alternate, so
// background load on the machine affects them equally.
const Rounds = 5

// forEachTurn calls one for each target in each round, reversing the order after every round.
func (b *Run) forEachTurn(targets []*target, one func(s *target) error) error {
	targets = slices.Clone(targets)
	for i := range Rounds {
		for _, s := range targets {
			done := b.Working(time.Now(), "bench: round %d of %d, %s", i+1, Rounds, displayName(s.name))
			err := one(s)
			done()
			if err != nil {
				return err
			}
		}
		slices.Reverse(targets)
	}
	return nil
}

// measureSequential measures the latency of one notification on an otherwise idle server.
func (b *Run) measureSequential(ctx context.Context) error {
	took, commits := map[*target][]time.Duration{}, map[*target]float64{}
	err := b.forEachTurn(b.targets(), func(s *target) error {
		before, err := b.readCounters(ctx, s)
		if err != nil {
			return err
		}
		for until := time.Now().Add(b.Duration / Rounds / 2); time.Now().Before(until); {
			start := time.Now()
			// The baseline ignores Prefer, because it always waits for the provider.
			if err := b.load.send(ctx, s, start, "Prefer", "wait=10"); err != nil {
				return err
			}
			took[s] = append(took[s], time.Since(start))
		}
		after, err := b.readCounters(ctx, s)
		commits[s] += after.commits - before.commits
		return err
	})
	if err != nil {
		return err
	}
	for _, s := range b.targets() {
		b.report.Single = append(b.report.Single, Single{
			Side: s.name, Sends: len(took[s]), Latency: percentiles(took[s]), CommitsPerSend: commits[s] / float64(len(took[s])),
		})
	}
	return nil
}

// measureSteadyRate measures the latency to acceptance and to the provider at a fixed rate.
func (b *Run) measureSteadyRate(ctx context.Context) error {
	b.report.Rate = b.Rate
	for _, s := range b.targets() {
		before, err := b.readCounters(ctx, s)
		if err != nil {
			return err
		}
		from := b.load.countProbes()
		done := b.Working(time.Now(), "bench: %s, for %s", displayName(s.name), b.Duration)
		err = b.load.runOpenLoop(ctx, s, b.Rate, b.Duration)
		done()
		if err != nil {
			return err
		}
		to := b.load.countProbes()
		if err := b.awaitSent(ctx, s, before.sent+float64(to-from)); err != nil {
			return err
		}
		if err := b.recordProviderLog(); err != nil {
			return err
		}
		var accept, wire []time.Duration
		for _, x := range b.load.probes[from:to] {
			accept = append(accept, time.Duration(x.answered-x.at))
			if x.wire != 0 {
				wire = append(wire, time.Duration(x.wire-x.at))
			}
		}
		b.report.Steady = append(b.report.Steady, Steady{Side: s.name, Accept: percentiles(accept), Wire: percentiles(wire)})
	}
	return nil
}

type counters struct{ sent, commits, roundTrips float64 }

// readCounters fetches a target's metrics. The baseline has none.
func (b *Run) readCounters(ctx context.Context, s *target) (c counters, err error) {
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
		if err := c.addLine(lines.Text(), s.typ); err != nil {
			return c, err
		}
	}
	return c, lines.Err()
}

// addLine parses one line of the Prometheus text format.
func (c *counters) addLine(line, typ string) error {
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
	sentEvery   = 25 * time.Millisecond
	sentTimeout = time.Minute
)

// awaitSent waits until the target has sent want notifications of its type. It fails after
// sentTimeout without progress.
func (b *Run) awaitSent(ctx context.Context, s *target, want float64) error {
	if s.bare {
		return nil // the baseline responds after sending
	}
	tick := time.NewTicker(sentEvery)
	defer tick.Stop()
	last, since := -1.0, time.Now()
	for {
		c, err := b.readCounters(ctx, s)
		switch {
		case err != nil:
			return err
		case c.sent >= want:
			return nil
		case c.sent > last:
			last, since = c.sent, time.Now()
		case time.Since(since) > sentTimeout:
			return fmt.Errorf("%s: %.0f notifications have not been sent after %s without progress", s.name, want-c.sent, sentTimeout)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
