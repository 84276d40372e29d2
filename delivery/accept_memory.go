package delivery

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A small request can render to megabytes, so memory is limited by rendered size.
const (
	// maxCommitBytes limits one commit, because the Postgres driver holds several copies of a
	// statement's arguments. A larger notification is committed alone.
	maxCommitBytes = 4 << 20
	// maxPendingBytes limits the rendered content that waits for a commit.
	maxPendingBytes = 32 << 20
	// Content of up to smallContent bytes is exempt from maxPendingBytes. The APIs' limit on concurrent requests is
	// enough to limit the memory that it uses.
	smallContent = 32 << 10
	// maxBudgetWait limits a request's wait for memory, so that it can be stored before the APIs' write timeout.
	maxBudgetWait = 5 * time.Second
)

// contentSize returns the stored size of the rendered content. Each delivery stores its own copy.
func contentSize(in *ledger.Intent) (size int) {
	for i := range in.Deliveries {
		size += len(in.Deliveries[i].Content)
	}
	return size
}

// commitSize returns the number of bytes that a notification counts towards maxCommitBytes.
func commitSize(a *acceptance) int {
	return contentSize(a.intent) + attachment.Size(a.intent.Attachments)
}

// renderBudget limits the memory of notifications between rendering and commit.
type renderBudget struct {
	queue   renderQueue
	pending *semaphore.Weighted
}

// newRenderBudget returns an unused budget. lagging is as in renderQueue.
func newRenderBudget(lagging func(time.Duration) <-chan struct{}) *renderBudget {
	return &renderBudget{
		queue:   renderQueue{renders: make(chan struct{}, maxRenders), lagging: lagging},
		pending: semaphore.NewWeighted(maxPendingBytes),
	}
}

// renderAndReserve calls render, which writes the content to the intent, and reserves memory for that content. The
// caller must release the reservation after the commit, even if there is an error.
//
// If the budget is full, the content is discarded and rendered again once there is room, so a waiting request holds no
// content and does not delay small notifications.
func (b *renderBudget) renderAndReserve(ctx context.Context, in *ledger.Intent, render func() error) (reservation, error) {
	if err := b.queue.run(ctx, render); err != nil {
		return reservation{}, err
	}
	size := int64(min(contentSize(in), maxPendingBytes))
	if size <= smallContent {
		return reservation{}, nil
	}
	if b.pending.TryAcquire(size) {
		return reservation{b.pending, size}, nil
	}
	*in = ledger.Intent{}
	ctx, cancel := context.WithTimeout(ctx, maxBudgetWait)
	defer cancel()
	if b.pending.Acquire(ctx, size) != nil {
		return reservation{}, overloadedError("too many large notifications are waiting to be stored")
	}
	// This render bypasses the limit on concurrent renders, because its memory is already reserved.
	return reservation{b.pending, size}, render()
}

// reservation is a share of a renderBudget. The zero value is empty.
type reservation struct {
	pending *semaphore.Weighted
	bytes   int64
}

func (r reservation) release() {
	if r.bytes > 0 {
		r.pending.Release(r.bytes)
	}
}
