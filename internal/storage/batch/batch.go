// Package batch combines concurrent single-item writes into batches, so that many
// goroutines share one database commit.
package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var (
	// ErrStopped is returned for an item submitted after the batcher has stopped.
	ErrStopped = errors.New("the engine has stopped")
	// ErrExpired is returned for an item that waited too long in the queue and was not written.
	ErrExpired = errors.New("timed out waiting to join a batch")
)

// ExpiryInterval is how often the batcher checks whether blocked items have waited too long.
const ExpiryInterval = 100 * time.Millisecond

const (
	// lingerThreshold is the batch size that indicates high load. After a batch of at least this
	// size, the batcher waits briefly for the next batch to fill.
	lingerThreshold = 3
	// maxSingleFailures applies when the items of a failed batch are retried one at a time. After
	// this many consecutive failures, the database is assumed to be down and the remaining items
	// fail without a retry.
	maxSingleFailures = 3
	// topUpTime is the longest that a batch waits for Config.Admit to admit more items.
	topUpTime = 2 * time.Millisecond
)

// Config configures a Batcher with items of type I and results of type O. Write, MaxSize
// and Timeout are required. Limit, Admit and Expired run with the batcher's lock held,
// so the only method of that batcher they may call is Wake.
type Config[I, O any] struct {
	// Write writes one batch and returns one result per item, in the same order.
	Write func(context.Context, []I) ([]O, error)
	// MaxSize is the maximum number of items in a batch.
	MaxSize int
	// MaxBytes limits the sum of Bytes over a batch. A larger item is written alone. Both
	// are optional, and cannot be combined with Admit.
	MaxBytes int
	Bytes    func(I) int
	// Timeout limits each call to Write.
	Timeout time.Duration
	// Context is the optional parent of the contexts that Write receives.
	Context context.Context
	// Linger is how long a partial batch waits for more items under load.
	Linger time.Duration
	// RetrySingly retries the items of a failed batch one at a time, so that one bad
	// item does not fail the others. Write must be idempotent.
	RetrySingly bool
	// Limit returns a further limit on the size of the next batch. If it returns 0, the
	// queue waits for the next Submit or Wake.
	Limit func() int
	// Admit reports whether an item may join the next batch. A blocked item stays queued
	// and is checked again after the next Submit or Wake.
	Admit func(I) bool
	// Expired reports whether a queued item has waited too long to be admitted.
	Expired func(I) bool
	// Urgent reports whether an item may overtake queued items that are not urgent. Overtaking is limited to the
	// first MaxSize/4 positions of the queue, so that the other items are not starved.
	Urgent func(I) bool
}

// Batcher writes one batch at a time. Items submitted during a write form the next
// batch, so batches grow with load and an item on an idle batcher is written at once.
type Batcher[I, O any] struct {
	cfg  Config[I, O]
	wake chan struct{}

	mu      sync.Mutex
	queue   []*item[I, O]
	stopped bool
	// lastSize is the size of the previous batch.
	lastSize int
	// blocked is the number of queued items that were not allowed to join the latest batch.
	blocked int
	// taken, if not nil, is closed when the next batch leaves the queue.
	taken chan struct{}
}

// item is a submitted input. Its out and err fields are valid once done.Wait returns.
type item[I, O any] struct {
	in     I
	out    O
	err    error
	done   sync.WaitGroup
	isDone atomic.Bool

	queuedAt   time.Time
	bytes      int
	urgent     bool
	overtook   bool // queued ahead of earlier items
	wasBlocked bool // rejected by Config.Admit at least once
}

func newItem[I, O any](in I) *item[I, O] {
	i := &item[I, O]{in: in, queuedAt: time.Now()}
	i.done.Add(1)
	return i
}

func (i *item[I, O]) succeed(out O) {
	i.out = out
	i.isDone.Store(true)
	i.done.Done()
}

func (i *item[I, O]) fail(err error) {
	i.err = err
	i.isDone.Store(true)
	i.done.Done()
}

// New returns a Batcher. Call Run to start it.
func New[I, O any](cfg Config[I, O]) *Batcher[I, O] {
	if cfg.Context == nil {
		cfg.Context = context.Background()
	}
	return &Batcher[I, O]{cfg: cfg, wake: make(chan struct{}, 1)}
}

// Submit queues an item and waits for its result. It cannot be cancelled, because the
// caller must find out whether the item was written.
func (b *Batcher[I, O]) Submit(in I) (O, error) { return b.Start(in).Wait() }

// Start is like Submit, but does not wait.
func (b *Batcher[I, O]) Start(in I) Pending[I, O] {
	it := newItem[I, O](in)
	it.urgent = b.cfg.Urgent != nil && b.cfg.Urgent(in)
	if b.cfg.Bytes != nil {
		it.bytes = b.cfg.Bytes(in)
	}
	b.mu.Lock()
	if b.stopped {
		it.fail(ErrStopped)
	} else {
		b.enqueue(it)
	}
	b.mu.Unlock()
	b.Wake()
	return Pending[I, O]{it}
}

// Pending is the future result of [Batcher.Start].
type Pending[I, O any] struct{ item *item[I, O] }

// IsDone reports whether Wait would return at once.
func (p Pending[I, O]) IsDone() bool { return p.item.isDone.Load() }

// Wait returns the item's result.
func (p Pending[I, O]) Wait() (O, error) {
	p.item.done.Wait()
	return p.item.out, p.item.err
}

// enqueue adds an item to the queue. The caller holds b.mu.
func (b *Batcher[I, O]) enqueue(it *item[I, O]) {
	if it.urgent {
		for i, queued := range b.queue[:min(len(b.queue), b.cfg.MaxSize/4)] {
			if !queued.urgent {
				it.overtook = true
				b.queue = slices.Insert(b.queue, i, it)
				return
			}
		}
	}
	b.queue = append(b.queue, it)
}

// Wake makes the batcher check its queue again. Call it when the result of Config.Limit
// or Config.Admit may have changed.
func (b *Batcher[I, O]) Wake() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// CountQueued returns the number of queued items for which match returns true.
func (b *Batcher[I, O]) CountQueued(match func(I) bool) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, it := range b.queue {
		if match(it.in) {
			n++
		}
	}
	return n
}

// Lagging returns nil unless the first queued item has waited for longer than limit. It then returns a channel that is
// closed when the next batch leaves the queue.
func (b *Batcher[I, O]) Lagging(limit time.Duration) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 || time.Since(b.queue[0].queuedAt) <= limit {
		return nil
	}
	if b.taken == nil {
		b.taken = make(chan struct{})
	}
	return b.taken
}

// Run writes batches until stop is closed. It then writes all queued items, ignoring
// Limit and Admit, and returns.
func (b *Batcher[I, O]) Run(stop <-chan struct{}) {
	var expiry <-chan time.Time // nil while no item is blocked
	for running := true; running; {
		if expiry == nil && b.blocked > 0 && b.cfg.Expired != nil {
			expiry = time.After(ExpiryInterval)
		}
		select {
		case <-b.wake:
		case <-expiry:
			expiry = nil
			b.dropExpired()
		case <-stop:
			b.mu.Lock()
			b.stopped, running = true, false
			b.mu.Unlock()
		}
		b.waitForMoreItems()
		for items := b.takeBatch(0); len(items) > 0; items = b.takeBatch(0) {
			b.writeBatch(b.waitForUnblockedItems(items))
			b.waitForMoreItems()
		}
	}
}

func (b *Batcher[I, O]) dropExpired() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue = slices.DeleteFunc(b.queue, func(it *item[I, O]) bool {
		if !b.cfg.Expired(it.in) {
			return false
		}
		it.fail(ErrExpired)
		return true
	})
}

// waitForMoreItems waits up to Config.Linger for a partial batch to fill, unless load is low.
func (b *Batcher[I, O]) waitForMoreItems() {
	if b.cfg.Linger == 0 || b.lastSize < lingerThreshold {
		return
	}
	var timeout <-chan time.Time
	for {
		b.mu.Lock()
		n, stopped := len(b.queue), b.stopped
		b.mu.Unlock()
		if n == 0 || n >= b.cfg.MaxSize || stopped {
			return
		}
		if timeout == nil {
			timeout = time.After(b.cfg.Linger)
		}
		select {
		case <-b.wake:
		case <-timeout:
			return
		}
	}
}

// waitForUnblockedItems waits briefly for Config.Admit to admit more items, if the batch starts with one that it had blocked. Items are
// usually unblocked one at a time, so a long queue would otherwise produce small batches. A batch with an urgent item
// that overtook others does not wait.
func (b *Batcher[I, O]) waitForUnblockedItems(items []*item[I, O]) []*item[I, O] {
	var timeout <-chan time.Time
	overtook := func(it *item[I, O]) bool { return it.overtook }
	for items[0].wasBlocked && b.blocked > 0 && !b.stopped && len(items) < b.cfg.MaxSize && !slices.ContainsFunc(items, overtook) {
		if timeout == nil {
			timeout = time.After(topUpTime)
		}
		select {
		case <-b.wake:
			items = append(items, b.takeBatch(len(items))...)
		case <-timeout:
			return append(items, b.takeBatch(len(items))...)
		}
	}
	return items
}

// takeBatch removes items from the queue to add to a batch that already has size items.
func (b *Batcher[I, O]) takeBatch(size int) []*item[I, O] {
	b.mu.Lock()
	defer b.mu.Unlock()
	limit := b.cfg.MaxSize
	if b.cfg.Limit != nil && !b.stopped {
		limit = min(limit, b.cfg.Limit())
	}
	limit = max(0, limit-size)
	var items []*item[I, O]
	if b.cfg.Admit == nil || b.stopped {
		items = b.takeFirst(limit)
	} else {
		items = b.takeAdmitted(limit)
	}
	if len(b.queue) == 0 {
		b.queue = nil
	}
	if len(items) > 0 {
		b.lastSize = size + len(items)
		if b.taken != nil {
			close(b.taken)
			b.taken = nil
		}
	}
	return items
}

// takeFirst removes up to limit items and Config.MaxBytes from the head of the queue. The
// caller holds b.mu.
func (b *Batcher[I, O]) takeFirst(limit int) []*item[I, O] {
	n, bytes := 0, 0
	for ; n < min(len(b.queue), limit); n++ {
		if bytes += b.queue[n].bytes; n > 0 && bytes > b.cfg.MaxBytes {
			break
		}
	}
	items := slices.Clone(b.queue[:n])
	clear(b.queue[:n]) // the queue's array must not keep written items alive
	b.queue = b.queue[n:]
	return items
}

// takeAdmitted removes up to limit admitted items from the queue. The caller holds b.mu.
func (b *Batcher[I, O]) takeAdmitted(limit int) (items []*item[I, O]) {
	rest := b.queue[:0]
	b.blocked = 0
	for _, it := range b.queue {
		if len(items) < limit {
			if b.cfg.Admit(it.in) {
				items = append(items, it)
				continue
			}
			b.blocked++
			it.wasBlocked = true
		}
		rest = append(rest, it)
	}
	clear(b.queue[len(rest):])
	b.queue = rest
	return items
}

func (b *Batcher[I, O]) writeBatch(items []*item[I, O]) {
	ins := make([]I, len(items))
	for i := range items {
		ins[i] = items[i].in
	}
	ctx, cancel := context.WithTimeout(b.cfg.Context, b.cfg.Timeout)
	defer cancel()
	outs, err := b.cfg.Write(ctx, ins)
	if err == nil && len(outs) != len(ins) {
		err = fmt.Errorf("a batch of %d items returned %d results", len(ins), len(outs))
	}
	if err != nil && b.cfg.RetrySingly && len(items) > 1 && ctx.Err() == nil {
		b.retrySingly(items, err)
		return
	}
	for i, it := range items {
		if err != nil {
			it.fail(err)
			continue
		}
		it.succeed(outs[i])
	}
}

func (b *Batcher[I, O]) retrySingly(items []*item[I, O], batchErr error) {
	failures := 0
	for _, it := range items {
		if failures == maxSingleFailures {
			it.fail(batchErr)
			continue
		}
		ctx, cancel := context.WithTimeout(b.cfg.Context, b.cfg.Timeout)
		outs, err := b.cfg.Write(ctx, []I{it.in})
		cancel()
		if err != nil || len(outs) != 1 {
			failures++
			it.fail(errors.Join(batchErr, err))
			continue
		}
		failures = 0
		it.succeed(outs[0])
	}
}
