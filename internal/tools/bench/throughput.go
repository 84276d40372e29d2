package bench

import (
	"context"
	"slices"
	"time"
)

// turn is the result of one target in one round.
type turn struct {
	sent   int
	took   time.Duration
	spent  cpuUsage
	stores storeCost
}

// measureThroughput measures the rate and the CPU time per message, for single requests and for
// batches. A turn ends when its last message is recorded as sent.
func (b *Run) measureThroughput(ctx context.Context) error {
	lasts, targets := b.Duration/Rounds, slices.Concat(b.targets(), b.batched)
	for _, s := range targets {
		if _, err := b.runTurn(ctx, s, lasts/2); err != nil { // to warm up
			return err
		}
	}
	turns := map[*target][]turn{}
	err := b.forEachTurn(targets, func(s *target) error {
		t, err := b.runTurn(ctx, s, lasts)
		turns[s] = append(turns[s], t)
		return err
	})
	if err != nil {
		return err
	}
	b.reportThroughput(turns)
	return nil
}

// reportThroughput adds each target's rate and cost to the report. Totals and ratios are computed
// from the reported figures, so that a reader can check them.
func (b *Run) reportThroughput(turns map[*target][]turn) {
	r := &b.report
	r.Throughput, r.Processor, r.Stores = b.summarizeTurns(b.targets(), turns)
	r.Batches.Throughput, r.Batches.Processor, r.Batches.Stores = b.summarizeTurns(b.batched, turns)
}

func (b *Run) summarizeTurns(targets []*target, turns map[*target][]turn) (throughput []Throughput, cpu []Processor, stores []Stores) {
	for _, s := range targets {
		t := Throughput{Side: s.name, Rounds: ratesPerTurn(turns[s])}
		t.PerSecond = Median(t.Rounds)
		if b.baseline != nil {
			p := cpuPerMessage(s.name, turns[s])
			t.CPU = p.Server
			if !s.bare {
				t.Ratio = divideOrZero(t.PerSecond, Median(ratesPerTurn(turns[b.baseline])))
				p.Ratio = divideOrZero(cpuPerMessage(b.baseline.name, turns[b.baseline]).Together, p.Together)
			}
			cpu = append(cpu, p)
		}
		throughput = append(throughput, t)
		if b.stores != nil && !s.bare {
			stores = append(stores, storeCostPerDelivery(s.name, turns[s]))
		}
	}
	return throughput, cpu, stores
}

func ratesPerTurn(all []turn) []float64 {
	var r []float64
	for _, t := range all {
		r = append(r, float64(t.sent)/t.took.Seconds())
	}
	return r
}

// runTurn loads a target for the given time and measures the resources used.
func (b *Run) runTurn(ctx context.Context, s *target, lasts time.Duration) (t turn, err error) {
	before, err := b.readCounters(ctx, s)
	if err != nil {
		return t, err
	}
	stores, err := b.stores.read(ctx)
	if err != nil {
		return t, err
	}
	// Read CPU times last, just before the load starts, because reading the other counters uses server CPU.
	spent, err := b.readCPUUsage(ctx, s)
	if err != nil {
		return t, err
	}
	start := time.Now()
	if t.sent, err = b.saturate(ctx, s, before.sent, start.Add(lasts)); err != nil {
		return t, err
	}
	t.took = time.Since(start)
	if t.spent, err = b.readCPUUsage(ctx, s); err != nil {
		return t, err
	}
	t.spent = t.spent.minus(spent)
	after, err := b.stores.read(ctx)
	if err != nil {
		return t, err
	}
	c, err := b.readCounters(ctx, s)
	t.stores = storeCost{after.wal - stores.wal, c.roundTrips - before.roundTrips}
	return t, err
}

// saturate submits notifications as fast as possible until a deadline, waits until the target has sent them, and
// returns their number. before is the value of the target's sent counter at the start.
func (b *Run) saturate(ctx context.Context, s *target, before float64, until time.Time) (sent int, err error) {
	var size int64
	if b.log != nil {
		if size, err = b.log.size(); err != nil {
			return 0, err
		}
	}
	more := func() bool { return time.Now().Before(until) }
	if s.batched {
		sent, err = b.load.runClosedLoop(ctx, b.batchesInFlight(), more, func(ctx context.Context) error { return b.sendBatch(ctx, s) })
		sent *= batchSize
	} else {
		sent, err = b.load.runClosedLoop(ctx, b.InFlight, more, func(ctx context.Context) error { return b.load.send(ctx, s, time.Now()) })
	}
	if err != nil || s.bare {
		return sent, err // the baseline responds after sending
	}
	if b.log != nil {
		if err := b.log.awaitLogged(ctx, size, sent); err != nil {
			return sent, err
		}
	}
	return sent, b.awaitSent(ctx, s, before+float64(sent))
}
