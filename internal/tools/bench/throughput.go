package bench

import (
	"context"
	"slices"
	"time"
)

// turn is one side's part in a round.
type turn struct {
	sent   int
	took   time.Duration
	spent  spent
	stores cost
}

// throughput is what one message takes of the processor, and how many a second are
// accepted and sent, with single requests and with batches. A turn
// ends when its last message is sent and that is written down.
func (b *Run) throughput(ctx context.Context) error {
	lasts, sides := b.Duration/Rounds, slices.Concat(b.sides(), b.batched)
	for _, s := range sides {
		if _, err := b.round(ctx, s, lasts/2); err != nil { // to warm up
			return err
		}
	}
	turns := map[*side][]turn{}
	err := b.turns(sides, func(s *side) error {
		t, err := b.round(ctx, s, lasts)
		turns[s] = append(turns[s], t)
		return err
	})
	if err != nil {
		return err
	}
	b.reportThroughput(turns)
	return nil
}

// reportThroughput adds each side's rate and cost to the report. Totals and ratios are
// computed from the reported figures, so that a reader can check them.
func (b *Run) reportThroughput(turns map[*side][]turn) {
	r := &b.report
	r.Throughput, r.Processor, r.Stores = b.summarize(b.sides(), turns)
	r.Batches.Throughput, r.Batches.Processor, r.Batches.Stores = b.summarize(b.batched, turns)
}

func (b *Run) summarize(sides []*side, turns map[*side][]turn) (throughput []Throughput, cpu []Processor, stores []Stores) {
	for _, s := range sides {
		t := Throughput{Side: s.name, Rounds: rates(turns[s])}
		t.PerSecond = Median(t.Rounds)
		if b.chain != nil {
			p := processorOf(s.name, turns[s])
			t.CPU = p.Server
			if !s.bare {
				t.Ratio = ratioOf(t.PerSecond, Median(rates(turns[b.chain])))
				p.Ratio = ratioOf(processorOf(b.chain.name, turns[b.chain]).Together, p.Together)
			}
			cpu = append(cpu, p)
		}
		throughput = append(throughput, t)
		if b.stores != nil && !s.bare {
			stores = append(stores, costOf(s.name, turns[s]))
		}
	}
	return throughput, cpu, stores
}

func rates(all []turn) []float64 {
	var r []float64
	for _, t := range all {
		r = append(r, float64(t.sent)/t.took.Seconds())
	}
	return r
}

// round loads a side for a while and reads the meters before and after.
func (b *Run) round(ctx context.Context, s *side, lasts time.Duration) (t turn, err error) {
	before, err := b.counters(ctx, s)
	if err != nil {
		return t, err
	}
	stores, err := b.stores.read(ctx)
	if err != nil {
		return t, err
	}
	// The processor's meters are next to the load: the others cost the servers something.
	spent, err := b.spent(ctx, s)
	if err != nil {
		return t, err
	}
	start := time.Now()
	if t.sent, err = b.loaded(ctx, s, before.sent, start.Add(lasts)); err != nil {
		return t, err
	}
	t.took = time.Since(start)
	if t.spent, err = b.spent(ctx, s); err != nil {
		return t, err
	}
	t.spent = t.spent.since(spent)
	after, err := b.stores.read(ctx)
	if err != nil {
		return t, err
	}
	c, err := b.counters(ctx, s)
	t.stores = cost{after.wal - stores.wal, c.roundTrips - before.roundTrips}
	return t, err
}

// loaded keeps requests under way until a time, and returns how many there were when
// all are sent. before is how many the side had sent.
func (b *Run) loaded(ctx context.Context, s *side, before float64, until time.Time) (sent int, err error) {
	var size int64
	if b.log != nil {
		if size, err = b.log.size(); err != nil {
			return 0, err
		}
	}
	more := func() bool { return time.Now().Before(until) }
	if s.batched {
		sent, err = b.load.closed(ctx, b.batchesInFlight(), more, func(ctx context.Context) error { return b.sendBatch(ctx, s) })
		sent *= batchSize
	} else {
		sent, err = b.load.closed(ctx, b.InFlight, more, func(ctx context.Context) error { return b.load.send(ctx, s, time.Now()) })
	}
	if err != nil || s.bare {
		return sent, err // answered is sent
	}
	if b.log != nil {
		if err := b.log.awaitLogged(ctx, size, sent); err != nil {
			return sent, err
		}
	}
	return sent, b.awaitSent(ctx, s, before+float64(sent))
}
