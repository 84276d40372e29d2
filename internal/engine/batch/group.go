package batch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// GroupSize is the maximum number of calls that a Group combines.
	GroupSize = 64
	// groupStall is how long a Group waits for a batch before it starts the next one beside it.
	groupStall = 50 * time.Millisecond
)

// Group is a Batcher for idempotent calls whose callers must not depend on each other. Each caller has its own
// deadline, a batch that is stuck does not hold up the queue, and the callers of a failed batch retry alone.
//
// A call never joins a batch that has started, so a read sees every commit that preceded it.
type Group[I, O any] struct {
	run     func(context.Context, []I) ([]O, error)
	batcher *Batcher[I, member[O]]
	stop    func()
}

// member is a call's position in a batch that has started.
type member[O any] struct {
	batch *startedBatch[O]
	index int
}

// startedBatch is one call of Group.run. Its outs and err fields are valid once done is closed.
type startedBatch[O any] struct {
	size int64
	done chan struct{}
	outs []O
	err  error
	// left counts the callers that no longer wait. The last one calls cancel.
	left   atomic.Int64
	cancel context.CancelFunc
}

// StartGroup returns a running Group. run must return one result per item, in the same order, and may be called
// concurrently. linger is as in Config.
func StartGroup[I, O any](linger time.Duration, run func(context.Context, []I) ([]O, error)) *Group[I, O] {
	stop := make(chan struct{})
	g := &Group[I, O]{run: run, stop: sync.OnceFunc(func() { close(stop) })}
	g.batcher = New(Config[I, member[O]]{Write: g.startBatch, MaxSize: GroupSize, Linger: linger, Timeout: groupStall})
	go g.batcher.Run(stop)
	return g
}

// Stop ends the group's goroutine. Later calls of Do run alone.
func (g *Group[I, O]) Stop() { g.stop() }

// Do returns the result for one item. If ctx ends first, the item may still be processed.
func (g *Group[I, O]) Do(ctx context.Context, in I) (out O, err error) {
	if err := ctx.Err(); err != nil {
		return out, err
	}
	m, err := g.batcher.Submit(in)
	if err != nil { // the group has stopped
		return g.DoAlone(ctx, in)
	}
	if err := m.batch.wait(ctx); err != nil {
		return out, err
	}
	switch {
	case m.batch.err == nil:
		return m.batch.outs[m.index], nil
	case m.batch.size == 1:
		return out, m.batch.err
	}
	return g.DoAlone(ctx, in)
}

// DoAlone is like Do, but shares no batch with other calls.
func (g *Group[I, O]) DoAlone(ctx context.Context, in I) (out O, err error) {
	outs, err := g.run(ctx, []I{in})
	if err != nil {
		return out, err
	}
	return outs[0], nil
}

// startBatch runs a batch in the background, and returns when the batch or stall is done.
func (g *Group[I, O]) startBatch(stall context.Context, ins []I) ([]member[O], error) {
	ctx, cancel := context.WithCancel(context.Background())
	b := &startedBatch[O]{size: int64(len(ins)), done: make(chan struct{}), cancel: cancel}
	go func() {
		defer close(b.done)
		b.outs, b.err = g.run(ctx, ins)
	}()
	select {
	case <-b.done:
	case <-stall.Done():
	}
	members := make([]member[O], len(ins))
	for i := range members {
		members[i] = member[O]{b, i}
	}
	return members, nil
}

// wait blocks until the batch or ctx is done. Each member calls it once.
func (b *startedBatch[O]) wait(ctx context.Context) (err error) {
	select {
	case <-b.done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	left := b.left.Add(1)
	if left == b.size {
		b.cancel()
	}
	return err
}
