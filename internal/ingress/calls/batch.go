package calls

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
)

// Limits of one batch.
const (
	MaxBatchItems = 1000
	MaxBatchBytes = 4 << 20
	// batchTimeout is the time after which a batch starts no more items. It leaves time to store those already started
	// and respond before the HTTP server's write timeout.
	batchTimeout = 10 * time.Second
)

// Item is one decoded notification of a batch or fan-out.
type Item struct {
	// Request has passed request.Check, unless Err is set. Its Type is set whenever it could be read.
	Request notifier.Request
	// DedupeID, if set, replaces Recipient as the item's identity within a fan-out.
	DedupeID string
	// Size is the encoded size in bytes, including any data shared with other items.
	Size int
	// Err is the decoding or validation error, if any.
	Err error
}

// Result is the outcome of one Item.
type Result struct {
	ID       notifier.ID
	Replayed bool
	Ignored  []string
	// Err is safe to return to the client. After a server error, the item may be stored.
	Err *notifier.Error
}

// CheckBatchSize validates the number of items in a batch.
func CheckBatchSize(n int) error { return checkItemCount("notifications", n, MaxBatchItems) }

func checkItemCount(field string, n, limit int) error {
	switch {
	case n == 0:
		return invalidFieldError(field, "must have at least one item")
	case n > limit:
		return &notifier.Error{Code: notifier.CodeRequestTooLarge, Field: field,
			Message: fmt.Sprintf("must not have more than %d items", limit), Details: map[string]any{"limit": limit}}
	}
	return nil
}

// AcceptAll passes n items to Accept and returns their results in order. Items succeed
// or fail independently. They run concurrently, so that they share commits, except that
// items with the same idempotency key run in order.
//
// item is called in order on the calling goroutine as capacity becomes free, so only a
// limited number of decoded items is in memory. Items that cannot start in time fail with
// CodeOverloaded, possibly without being decoded.
func (svc *Service) AcceptAll(ctx context.Context, who *Caller, n int, item func(i int) Item) []Result {
	types := make([]string, n)
	isProbe := false // the relay tests its connection with one empty item
	results := svc.acceptItems(ctx, who, n, func(i int) Item {
		it := item(i)
		types[i] = it.Request.Type
		isProbe = n == 1 && it.Size == len("{}")
		return it
	})
	if !isProbe {
		svc.recordItemErrors(who, results, func(i int) string { return types[i] })
	}
	return results
}

// acceptItems is AcceptAll without recording errors.
func (svc *Service) acceptItems(ctx context.Context, who *Caller, n int, item func(i int) Item) []Result {
	results := make([]Result, n)
	if !svc.Limits.batches.TryAcquire(1) {
		rejectAll(results, "too many concurrent batches; retry this item later")
		return results
	}
	defer svc.Limits.batches.Release(1)
	ctx = request.WithBatch(ctx)
	starting, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()

	b := batch{svc: svc, who: who, ctx: ctx, starting: starting, results: results, done: make([]sync.WaitGroup, n), groups: map[string][]activeItem{}}
	defer b.startGroups() // after a panic, they must still release their weight
	lastWithKey := make(map[string]*sync.WaitGroup, n)
	for i := range n {
		it, err := svc.Limits.activateItem(starting, func() Item { return item(i) }, b.startGroups)
		if err != nil {
			rejectAll(results[i:], timedOut)
			break
		}
		if it.Err != nil {
			results[i].Err = PublicError(it.Err)
			continue
		}
		earlier := lastWithKey[it.Request.Key]
		lastWithKey[it.Request.Key] = &b.done[i]
		b.done[i].Add(1)
		b.start(activeItem{&it, i}, earlier)
	}
	b.startGroups()
	for i := range b.done {
		b.done[i].Wait()
	}
	return results
}

const timedOut = "the batch timed out before this item was started; retry this item"

// activateItem decodes an item and, if it is valid, acquires its weight from l.items. It fails if ctx ends first. It calls
// beforeWait if it must wait, so that the caller can start the items whose weight it holds.
func (l *Limits) activateItem(ctx context.Context, decode func() Item, beforeWait func()) (Item, error) {
	acquire := func(s *semaphore.Weighted, n int64) error {
		if ctx.Err() == nil && s.TryAcquire(n) {
			return nil
		}
		beforeWait()
		return s.Acquire(ctx, n)
	}
	if err := acquire(l.decoding, 1); err != nil {
		return Item{}, err
	}
	defer l.decoding.Release(1)
	it := decode()
	if it.Err == nil {
		it.Err = notifier.CheckKey(it.Request.Key)
	}
	if it.Err != nil {
		return it, nil
	}
	return it, acquire(l.items, it.weight())
}

// weight returns the item's share of MaxActiveItems.
func (it *Item) weight() int64 { return int64(min(1+it.Size/itemUnit, MaxActiveItems)) }

func rejectAll(results []Result, message string) {
	err := PublicError(Overloaded(message))
	for i := range results {
		results[i].Err = err
	}
}
