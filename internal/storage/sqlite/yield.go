package sqlite

import (
	"context"
	"runtime"
	"time"
)

// minScanSlice is the shortest time for which a scan runs between two yields.
const minScanSlice = 250 * time.Microsecond

// A yielder runs the queries of one long scan, and lets other goroutines and threads run in between. SQLite runs as Go
// code, so a scan would otherwise keep its processor for 10 ms at a time, and its CPU for the kernel's time slice. On a
// small machine, each step of a send would then wait that long, including its fsync. The zero value is ready to use.
type yielder struct{ next time.Time }

// queryEachRow is like the function of that name.
func (y *yielder) queryEachRow(ctx context.Context, q querier, text string, each func(scan func(...any) error) error, args ...any) error {
	y.yieldIfDue()
	return queryEachRow(ctx, q, text, func(scan func(...any) error) error {
		y.yieldIfDue()
		return each(scan)
	}, args...)
}

// yieldIfDue lets the scan run for at least as long as it last waited, so that a busy node cannot starve it.
func (y *yielder) yieldIfDue() {
	now := time.Now()
	if now.Before(y.next) {
		return
	}
	if !y.next.IsZero() {
		runtime.Gosched()
		yieldThread()
	}
	y.next = time.Now().Add(max(time.Since(now), minScanSlice))
}
