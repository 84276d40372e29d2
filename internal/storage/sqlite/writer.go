package sqlite

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// maxGroup limits the operations in one transaction. Each can have hundreds of deliveries, and all
// wait for the commit.
const maxGroup = 256

// op is an operation queued for the writer. run is called a second time if its group's transaction fails.
type op struct {
	run  func(w *writer) error
	err  error
	done chan struct{}
}

// writer holds the state that only the writer goroutine uses.
type writer struct {
	*conn
	clock func() time.Time
	// now is the time of the current operation.
	now time.Time
	ids idGenerator
	// next is the next unused row number for the tables notification and delivery. A rollback leaves a gap.
	next    int64
	lookups idCache
	flows   flows
	// leases caches the lanes of leased deliveries. Entries cannot go stale, because a delivery's lane never changes.
	leases map[notifier.DeliveryID]int64
	// moved holds the current transaction's changes to the queue counts.
	moved        map[queueGroup]int64
	trim         keyCursor
	directory    directoryBuffer
	suppressions suppressionFilter
	// retentionMarks holds the value of next at each retention job's last batch.
	retentionMarks map[string]int64
	// nextTallyTenant is where trimTallies continues.
	nextTallyTenant string
	checkpoints     *checkpointer
}

func newWriter(c *conn, clock func() time.Time) (*writer, error) {
	const last = `SELECT max(coalesce((SELECT max(n) FROM notification), 0), coalesce((SELECT max(d) FROM delivery), 0))`
	r, err := c.queryRow(last)
	if err != nil {
		return nil, fmt.Errorf("find the newest delivery: %w", err)
	}
	w := &writer{conn: c, clock: clock, next: r.int(0) + 1, lookups: newIDCache(), flows: newFlows(), leases: make(map[notifier.DeliveryID]int64), moved: make(map[queueGroup]int64)}
	w.retentionMarks = map[string]int64{}
	if r, err = c.queryRow(newestSQL); err != nil {
		return nil, fmt.Errorf("find the newest id: %w", err)
	}
	if r != nil {
		w.ids = idGenerator{ms: idFromBytes(r.bytes(0)).Time().UnixMilli(), seq: maxSeq}
	}
	if err := w.loadDirectoryBuffer(); err != nil {
		return nil, fmt.Errorf("load search index: %w", err)
	}
	if err := w.skipCoveredIDs(); err != nil {
		return nil, fmt.Errorf("find the next id: %w", err)
	}
	return w, nil
}

// writeAndWait queues an operation and waits for its commit. If ctx ends before the writer takes it, nothing
// is written. After that, ctx is ignored, so that the caller always gets the result.
func (l *Ledger) writeAndWait(ctx context.Context, run func(w *writer) error) error {
	return l.submitAndWait(ctx, l.ops, run)
}

// write is like writeAndWait, but prefixes an error with the name of the operation.
func (l *Ledger) write(ctx context.Context, name string, run func(w *writer) error) error {
	if err := l.writeAndWait(ctx, run); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// writeValue is like Ledger.write for an operation with a result, which is zero unless the operation committed.
func writeValue[T any](ctx context.Context, l *Ledger, name string, run func(w *writer) (T, error)) (T, error) {
	var out, zero T
	err := l.write(ctx, name, func(w *writer) (err error) {
		out, err = run(w)
		return err
	})
	if err != nil {
		return zero, err
	}
	return out, nil
}

// writeEach applies a transition to each of an owner's leases in one commit, and returns the results in order. describe
// returns the prefix for an item's error. Neither function needs to be a closure, which would cost an allocation.
func writeEach[I, O any](ctx context.Context, l *Ledger, to chan<- *op, owner ledger.Owner, items []I,
	apply func(*writer, ledger.Owner, *I) (O, error), describe func(*I) string) ([]O, error) {
	if len(items) == 0 {
		return nil, nil
	}
	out := make([]O, len(items))
	err := l.submitAndWait(ctx, to, func(w *writer) (err error) {
		for i := range items {
			if out[i], err = apply(w, owner, &items[i]); err != nil {
				return fmt.Errorf("%s: %w", describe(&items[i]), err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// submitAndWait is like writeAndWait, but uses the given queue.
func (l *Ledger) submitAndWait(ctx context.Context, to chan<- *op, run func(w *writer) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	o := &op{run: run, done: make(chan struct{})}
	select {
	case to <- o:
		<-o.done
		return o.err
	case <-ctx.Done():
		return ctx.Err()
	case <-l.closing:
		return ErrClosed
	}
}

func (l *Ledger) runWriter(w *writer) {
	defer close(l.ended)
	group := make([]*op, 0, maxGroup)
	for {
		select {
		case o := <-l.permits:
			l.commitGroup(w, []*op{o})
		case o := <-l.direct:
			w.checkpoints.finish() // SQLite allows one checkpoint at a time
			o.err = o.run(w)
			close(o.done)
		case o := <-l.ops:
			group = l.gatherCommitGroup(w, append(group[:0], o))
			l.commitGroup(w, group)
			w.checkpoints.startIfDue(l.commits.Load())
		case <-w.checkpoints.copied:
			w.checkpoints.finish()
		case <-l.closing:
			w.suppressions.stopLoading() // it uses a connection that is about to be closed
			l.closed = errors.Join(l.closeReadConnections(), w.checkpoints.close(), w.conn.close(), l.locks.unlock())
			return
		}
	}
}

// gatherCommitGroup collects operations for one commit. It yields the processor for as long as more arrive, because a commit
// costs as much as a dozen deliveries. Permits are committed at once instead: only a few may be granted ahead of their
// provider calls, and those calls can then run during the group's commit.
func (l *Ledger) gatherCommitGroup(w *writer, group []*op) []*op {
	for before := 0; before < len(group) && len(group) < maxGroup; {
		before = len(group)
		runtime.Gosched()
		select {
		case o := <-l.permits:
			l.commitGroup(w, []*op{o})
		default:
		}
		group = l.appendQueuedOps(group)
	}
	return group
}

// appendQueuedOps appends the operations that are already queued.
func (l *Ledger) appendQueuedOps(group []*op) []*op {
	for len(group) < maxGroup {
		select {
		case o := <-l.ops:
			group = append(group, o)
		default:
			return group
		}
	}
	return group
}

// errBegin marks a failure to start a transaction, which no operation can have caused.
var errBegin = errors.New("begin")

// commitGroup runs a group in one transaction. If that fails, it retries the operations singly, so that one
// bad operation does not fail the others.
func (l *Ledger) commitGroup(w *writer, group []*op) {
	err := l.runTransaction(w, group)
	// While another program holds the lock, each retry would wait for busyTimeout, long after its caller's deadline.
	retrySingly := err != nil && len(group) > 1 && !errors.Is(err, errBegin)
	for _, o := range group {
		o.err = err
		if retrySingly {
			o.err = l.runTransaction(w, []*op{o})
		}
		close(o.done)
	}
	if err != nil {
		w.checkpoints.runIfFull(err)
	}
}

// runTransaction runs a group atomically. If COMMIT fails, the group is rolled back, but recovery from a
// crash before the next commit may still find it in the WAL. That is safe, because callers retry and
// writes are conditional.
func (l *Ledger) runTransaction(w *writer, group []*op) error {
	if err := l.file.checkNotMoved(); err != nil {
		return err
	}
	if err := w.begin(); err != nil {
		return fmt.Errorf("%w: %w", errBegin, err)
	}
	for _, o := range group {
		w.now = w.clock().Truncate(time.Microsecond).UTC()
		if err := o.run(w); err != nil {
			w.rollback()
			return err
		}
	}
	changed := w.changed
	if _, err := w.exec("COMMIT"); err != nil {
		w.rollback()
		return fmt.Errorf("commit: %w", err)
	}
	if changed { // a transaction that changed nothing causes no fsync
		l.commits.Add(1)
		l.queued.add(w.moved)
	}
	return nil
}

// begin starts a transaction. If an earlier failure left one open, it rolls that back first.
func (w *writer) begin() error {
	const begin = "BEGIN IMMEDIATE"
	_, err := w.exec(begin)
	if err != nil {
		if _, undo := w.exec("ROLLBACK"); undo != nil {
			return err // no transaction was open
		}
		if _, err := w.exec(begin); err != nil {
			return err
		}
	}
	w.changed = false
	clear(w.moved)
	return nil
}

// rollback aborts the transaction and clears the caches, which may refer to its rows. ROLLBACK fails
// if the transaction has already ended, as after a full disk. If it is still open, the next
// transaction ends it.
func (w *writer) rollback() {
	w.lookups = newIDCache()
	clear(w.leases) // misses are looked up
	_, _ = w.exec("ROLLBACK")
}
