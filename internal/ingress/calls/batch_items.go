package calls

import (
	"context"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/notifier/notifier"
)

// maxGroup is the number of items that one goroutine stores together. Several groups fit in MaxActiveItems, so they are
// rendered on several cores.
const maxGroup = MaxActiveItems / 4

// batch is the state that the items of one AcceptAll call share.
type batch struct {
	svc *Service
	who *Caller
	// starting ends when no more items may start.
	ctx, starting context.Context
	// results and done have an element for each item.
	results []Result
	done    []sync.WaitGroup
	// groups holds the items that have not been started yet, by type. Only the decoding goroutine uses it.
	groups map[string][]activeItem
	// logged limits the log to one error per batch.
	logged sync.Once
}

// activeItem is an item that holds its weight in Limits.items.
type activeItem struct {
	*Item
	index int
}

// start stores an item in the background, or adds it to a group. earlier, if not nil, is the previous item with its key.
func (b *batch) start(it activeItem, earlier *sync.WaitGroup) {
	req := &it.Request
	isAllowed := b.who.RequireType(req.Type) == nil && b.svc.checkHome(b.who, req.Home) == nil
	if earlier != nil || it.weight() > 1 || req.Cancel || !isAllowed {
		b.startAlone(it, earlier)
		return
	}
	req.Tenant = b.who.Tenant
	b.groups[req.Type] = append(b.groups[req.Type], it)
	if len(b.groups[req.Type]) == maxGroup {
		b.startGroups()
	}
}

func (b *batch) startAlone(it activeItem, earlier *sync.WaitGroup) {
	b.svc.Limits.workers.Go(func() {
		defer b.finish(it)
		if earlier != nil {
			earlier.Wait()
			if b.starting.Err() != nil {
				rejectAll(b.results[it.index:it.index+1], timedOut)
				return
			}
		}
		b.results[it.index] = Result{Err: PublicError(nil)} // in case of a panic
		defer b.recoverPanic()
		b.results[it.index] = b.resultOf(b.svc.Accept(b.ctx, b.who, it.Request, time.Now()))
	})
}

// startGroups stores the waiting groups in the background.
func (b *batch) startGroups() {
	for _, group := range b.groups {
		b.svc.Limits.workers.Go(func() {
			if b.acceptGroup(group) {
				b.finish(group...)
				return
			}
			for _, it := range group { // the item that caused the panic must not fail the others
				b.startAlone(it, nil)
			}
		})
	}
	clear(b.groups)
}

// acceptGroup sets the results of a group. It returns false after a panic.
func (b *batch) acceptGroup(group []activeItem) (ok bool) {
	defer b.recoverPanic()
	began := time.Now()
	reqs := make([]*notifier.Request, len(group))
	for i, it := range group {
		reqs[i] = &it.Request
	}
	accepted, errs := b.svc.Accepter.AcceptGroup(b.ctx, reqs)
	took := time.Since(began)
	for i, it := range group {
		if errs[i] == nil {
			b.svc.accept.Observe(took.Seconds())
		}
		b.results[it.index] = b.resultOf(accepted[i], b.who.hideForbiddenTypes(errs[i]))
	}
	return true
}

// finish releases items that have their results. One release for all lets the next group fill before it must wait.
func (b *batch) finish(items ...activeItem) {
	var weight int64
	for _, it := range items {
		weight += it.weight()
	}
	b.svc.Limits.items.Release(weight)
	for _, it := range items {
		b.done[it.index].Done()
	}
}

// recoverPanic must be deferred by work that runs outside the API's handler.
func (b *batch) recoverPanic() {
	if p := recover(); p != nil {
		b.svc.Log.LogAttrs(b.ctx, slog.LevelError, "batch item panicked", slog.String("panic", PanicText(p)), slog.String("stack", string(debug.Stack())))
	}
}

func (b *batch) resultOf(acc notifier.Accepted, err error) Result {
	if err == nil {
		return Result{ID: acc.ID, Replayed: acc.Replayed, Ignored: acc.Ignored}
	}
	shown := PublicError(err)
	if IsServerError(shown.Code) && LogLevel(shown.Code) == slog.LevelError && b.ctx.Err() == nil {
		b.logged.Do(func() {
			b.svc.Log.LogAttrs(b.ctx, slog.LevelError, "batch item failed", slog.String("code", string(shown.Code)), slog.Any("error", err))
		})
	}
	return Result{Err: shown}
}
