package redisscript

import (
	"context"
	"time"
)

// Call holds the keys and arguments of one execution of a script.
type Call struct {
	Keys []string
	Args []any
}

// Try is like concurrent calls of [Runner.Run], but uses less CPU, and makes at most one attempt for each. A result is nil
// if its call failed or ctx ended first. The call may then have been executed, and the caller should repeat it with Run.
//
// Try makes no attempt while Redis is unavailable, or on a cluster, where one slow node would delay the calls to all.
func (r *Runner) Try(ctx context.Context, s *Script, all []Call) []any {
	results := make([]any, len(all))
	if len(all) == 0 || r.cluster != nil || r.defaultLane.isUnavailable() {
		return results
	}
	until := time.Now().Add(r.timeout)
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	calls, queued := make([]call, len(all)), make([]*call, len(all))
	for i := range calls {
		calls[i] = call{ctx: ctx, until: until, script: s, keys: all[i].Keys, args: all[i].Args, done: make(chan struct{})}
		queued[i] = &calls[i]
	}
	if r.defaultLane.enqueueCalls(queued...) {
		go r.runPipelines(r.defaultLane)
	}
	for i, c := range queued {
		if c.await() {
			results[i] = c.result.value
		}
	}
	return results
}

// await reports whether the call has a result, and waits for one until its context ends.
func (c *call) await() bool {
	select {
	case <-c.done: // this is the usual case, and much cheaper than a select with two channels
		return true
	default:
	}
	select {
	case <-c.done:
		return true
	case <-c.ctx.Done():
		return false
	}
}
