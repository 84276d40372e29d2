package batch

import (
	"context"
	"sync"
	"time"
)

const (
	// GroupSize is the maximum number of calls that a Group combines.
	GroupSize = 64
	// groupStall is how long a Group waits for a batch before it starts the next one beside it.
	groupStall = 50 * time.Millisecond
)

// Group combines idempotent calls whose callers must not depend on each other. Unlike with a Batcher, each caller has
// its own deadline, a batch that is stuck does not hold up the queue, and the callers of a failed batch retry alone.
//
// A batch accepts calls until it starts, so batches grow when the database is slow. A call never joins a batch that has
// started, so a read sees every commit that preceded it.
type Group[I, O any] struct {
	run    func(context.Context, []I) ([]O, error)
	linger time.Duration
	// slots is the semaphore for running batches.
	slots chan struct{}
	// turn is held by one batch at a time, until it ends or stalls. It guards lastSize, the size of the previous batch.
	turn     chan struct{}
	lastSize int

	mu sync.Mutex
	// open is the batch that the next call joins, or nil.
	open *groupBatch[I, O]
}

// groupBatch is one call of Group.run. Its outs and err fields are valid once done is closed.
type groupBatch[I, O any] struct {
	// Group.mu guards ins and waiting, the number of callers that still wait. The last one calls cancel.
	ins     []I
	waiting int
	cancel  context.CancelFunc

	full, done chan struct{}
	outs       []O
	err        error
}

// NewGroup returns a Group that runs up to limit batches at once. limit should be the number of connections that run can
// use. run must return one result per item, in the same order. linger is as in Config.
func NewGroup[I, O any](limit int, linger time.Duration, run func(context.Context, []I) ([]O, error)) *Group[I, O] {
	return &Group[I, O]{run: run, linger: linger, slots: make(chan struct{}, limit), turn: make(chan struct{}, 1)}
}

// Do returns the result for one item. If ctx ends first, the item may still be processed.
func (g *Group[I, O]) Do(ctx context.Context, in I) (out O, err error) {
	if err := ctx.Err(); err != nil {
		return out, err
	}
	b, index := g.join(in)
	defer g.leave(b)
	select {
	case <-b.done:
	case <-ctx.Done():
		return out, ctx.Err()
	}
	outs, err := b.outs, b.err
	if err != nil && len(b.ins) > 1 {
		index = 0
		outs, err = g.run(ctx, []I{in})
	}
	if err != nil {
		return out, err
	}
	return outs[index], nil
}

// join adds an item to the open batch or to a new one, and returns its position.
func (g *Group[I, O]) join(in I) (b *groupBatch[I, O], index int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	// A batch that all its callers have left is cancelled.
	if g.open == nil || g.open.waiting == 0 {
		ctx, cancel := context.WithCancel(context.Background())
		g.open = &groupBatch[I, O]{cancel: cancel, full: make(chan struct{}), done: make(chan struct{})}
		go g.runBatch(ctx, g.open)
	}
	b = g.open
	b.ins = append(b.ins, in)
	b.waiting++
	if len(b.ins) == GroupSize {
		g.open = nil
		close(b.full)
	}
	return b, len(b.ins) - 1
}

func (g *Group[I, O]) leave(b *groupBatch[I, O]) {
	g.mu.Lock()
	defer g.mu.Unlock()
	b.waiting--
	if b.waiting == 0 {
		b.cancel()
	}
}

// runBatch waits until b may start, closes it to new calls, and runs it.
func (g *Group[I, O]) runBatch(ctx context.Context, b *groupBatch[I, O]) {
	defer close(b.done)
	g.turn <- struct{}{}
	g.slots <- struct{}{}
	if g.lastSize >= lingerThreshold {
		select {
		case <-b.full:
		case <-time.After(g.linger):
		}
	}
	g.mu.Lock()
	if g.open == b {
		g.open = nil
	}
	g.mu.Unlock()
	g.lastSize = len(b.ins)

	stall := time.AfterFunc(groupStall, func() { <-g.turn })
	b.outs, b.err = g.run(ctx, b.ins)
	<-g.slots
	if stall.Stop() {
		<-g.turn
	}
}
