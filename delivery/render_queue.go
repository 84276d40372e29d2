package delivery

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

const (
	// maxRenders limits concurrent renders, whose size is unknown until they finish.
	maxRenders = 8
	// maxCommitLag is how long a notification may wait for its commit to begin before rendering pauses. Rendering would
	// otherwise take the CPU from storing and sending.
	maxCommitLag = 50 * time.Millisecond
	// maxRenderPause limits that pause for each request, so that a hung ledger fails it before the APIs' write timeout.
	maxRenderPause = 5 * time.Second

	// longQueue is the number of waiting single requests above which the node rejects those that time out. A shorter
	// queue, as during a ledger stall under light traffic, soon clears.
	longQueue = 128
	// queueTimeout absorbs a burst, but is shorter than clients' usual timeouts.
	queueTimeout = 2 * time.Second
	// overloadedQueueTimeout applies for overloadPeriod after each rejection, because waiting does not help in
	// sustained overload.
	overloadedQueueTimeout = 250 * time.Millisecond
	overloadPeriod         = time.Second
	// batchQueueTimeout is longer, because the APIs limit the batch items in progress.
	batchQueueTimeout = 10 * time.Second
)

// renderQueue makes requests wait before they are rendered, where rejecting one wastes the least work.
type renderQueue struct {
	renders chan struct{}
	// lagging is the Lagging method of the batcher that stores the notifications. It is nil for high priority, which
	// neither pauses nor times out.
	lagging func(time.Duration) <-chan struct{}

	waiting    atomic.Int64
	rejectedAt atomic.Pointer[time.Time]
}

// run calls render when it is the request's turn. It returns CodeOverloaded if the wait times out or ctx ends first.
func (q *renderQueue) run(ctx context.Context, render func() error) error {
	if !q.tryAcquire() && !q.awaitTurn(ctx) {
		return overloadedError("the server is overloaded")
	}
	defer q.release()
	return render()
}

func (q *renderQueue) tryAcquire() bool {
	if q.lagging != nil && q.lagging(maxCommitLag) != nil {
		return false
	}
	select {
	case q.renders <- struct{}{}:
		return true
	default:
		return false
	}
}

func (q *renderQueue) acquire(ctx context.Context) bool {
	select {
	case q.renders <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (q *renderQueue) release() { <-q.renders }

// awaitTurn is like acquire, but also applies the timeout and waits for a lagging ledger.
func (q *renderQueue) awaitTurn(ctx context.Context) bool {
	if q.lagging == nil {
		return q.acquire(ctx)
	}
	arrived := time.Now()
	timeout := batchQueueTimeout
	if !request.InBatch(ctx) {
		timeout = q.singleTimeout(arrived)
		q.waiting.Add(1)
		defer q.waiting.Add(-1)
	}
	ctx, reject := context.WithCancel(ctx)
	defer reject()
	timer := time.AfterFunc(timeout, func() {
		if q.waiting.Load() > longQueue {
			q.rejectedAt.Store(new(time.Now()))
			reject()
		}
	})
	defer timer.Stop()

	if !q.acquire(ctx) {
		return false
	}
	// Wait for one batch only. A request that checked again could lose to later ones every time.
	if taken := q.lagging(maxCommitLag); taken != nil {
		select {
		case <-taken:
		case <-time.After(maxRenderPause - time.Since(arrived)):
		case <-ctx.Done():
			q.release()
			return false
		}
	}
	return true
}

func (q *renderQueue) singleTimeout(now time.Time) time.Duration {
	if at := q.rejectedAt.Load(); at != nil && now.Sub(*at) < overloadPeriod {
		return overloadedQueueTimeout
	}
	return queueTimeout
}

func overloadedError(problem string) error {
	return &notifier.Error{
		Code:    notifier.CodeOverloaded,
		Message: problem + "; retry with the same idempotency key",
		Details: map[string]any{"retry_after": time.Second},
	}
}
