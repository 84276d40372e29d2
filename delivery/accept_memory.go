package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"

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
	// maxPartBytes is the size of content from which the rest of a group waits until that content is stored.
	// A smaller part would take more commits than single requests do.
	maxPartBytes = maxCommitBytes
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

// reservedSize returns the number of bytes that a notification counts towards maxPendingBytes.
func reservedSize(in *ledger.Intent) int {
	if size := contentSize(in); size > smallContent {
		return size
	}
	return 0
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

// render validates and renders the first requests of a group, and returns those. The caller must release the
// reservation after their commits. It fails only if the engine is overloaded.
func (e *Engine) render(ctx context.Context, group []*acceptance) (part []*acceptance, reserved reservation, err error) {
	rules, budget := e.rules.Load(), e.budget
	if p := rules.Policies.Policy(group[0].request.Type); p != nil && p.Priority == notifier.PriorityHigh {
		budget = e.urgentBudget
	}
	part = group
	renderPart := func() (largeBytes int) {
		now, localNow := e.ledger.Clock.Now(), time.Now()
		for i, a := range part {
			a.render(rules, now, localNow)
			largeBytes += reservedSize(a.intent)
			if largeBytes >= maxPartBytes {
				part = part[:i+1]
				break
			}
		}
		return largeBytes
	}
	discard := func() {
		for _, a := range part {
			a.intent = nil
		}
	}
	if reserved, err = budget.renderAndReserve(ctx, renderPart, discard); err != nil {
		return nil, reserved, err
	}
	for _, a := range part {
		if a.err == nil && a.original != nil {
			a.err = e.admin.CheckResendAddress(ctx, a.intent)
		}
	}
	return part, reserved, nil
}

// render validates and renders the request, or copies the original of a resend.
func (a *acceptance) render(rules *request.Rules, now, localNow time.Time) {
	a.intent = new(ledger.Intent)
	if a.err = notifier.CheckKey(a.request.Key); a.err != nil {
		return
	}
	if a.original != nil {
		*a.intent, a.err = rules.ResendIntent(a.original, now, localNow)
	} else {
		*a.intent, a.ignored, a.err = rules.Intent(a.request, now, localNow)
	}
}

// renderAndReserve calls render, and reserves the number of bytes that it returns.
//
// If the budget is full, it calls discard, and renders again once there is room. A waiting request thus holds no content
// and does not delay small notifications.
func (b *renderBudget) renderAndReserve(ctx context.Context, render func() int, discard func()) (reservation, error) {
	var size int64
	err := b.queue.run(ctx, func() error {
		size = int64(min(render(), maxPendingBytes))
		return nil
	})
	if err != nil || size == 0 {
		return reservation{}, err
	}
	if b.pending.TryAcquire(size) {
		return reservation{b.pending, size}, nil
	}
	discard()
	ctx, cancel := context.WithTimeout(ctx, maxBudgetWait)
	defer cancel()
	if b.pending.Acquire(ctx, size) != nil {
		return reservation{}, overloadedError("too many large notifications are waiting to be stored")
	}
	render() // this bypasses the limit on concurrent renders, because its memory is already reserved
	return reservation{b.pending, size}, nil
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
