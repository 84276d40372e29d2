package email

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// The window limits the dials that await a greeting, so that a burst does not overflow the server's listen queue.
const (
	// minWindow is the window of a small pool. It is below Exim's listen queue of 20.
	minWindow = 16
	// sessionsPerWindowSlot widens the window of a large pool, whose server has shown that it accepts many connections.
	sessionsPerWindowSlot = 4
	// maxWindowTime is how long a dial counts toward the window, so that a slow greeting does not stop the pool's growth.
	maxWindowTime = 500 * time.Millisecond
)

// maxCloseWait is how long a dial can delay the closing of the pool.
const maxCloseWait = 2 * time.Second

// A dial opens a session on a goroutine of its own.
//
// The email for which a dial starts is its owner, and gets its error. The session goes to the first email in the queue.
// If the owner leaves the queue first, the dial continues as a spare, in place of the next email's dial. Cancelling it
// would keep the pool from growing behind a slow greeting.
type dial struct {
	owner    *waiter // nil for a spare dial
	cancel   context.CancelCauseFunc
	inWindow bool
	// replied is set once the server has sent any byte, even one of a failed TLS handshake.
	replied bool

	// done is closed once the fields below are set, and the pool has handled the result.
	done     chan struct{}
	result   sessionResult
	endedAt  time.Time
	panicked bool
}

// startDials starts a dial for each waiter that no dial covers, as far as the window allows.
func (p *pool) startDials() {
	if len(p.heldFailures) > 0 {
		return // with further dials, the failures of a dead server would stay held
	}
	window := max(minWindow, p.busy/sessionsPerWindowSlot)
	for len(p.dials) < len(p.waiters) && p.inWindow < window {
		// A dial has at most one owner, so some waiter has no dial.
		i := slices.IndexFunc(p.waiters, func(w *waiter) bool { return w.dial == nil })
		p.enterWindow(p.startDial(p.waiters[i]))
	}
}

func (p *pool) startDial(owner *waiter) *dial {
	ctx, cancel := context.WithCancelCause(context.Background())
	d := &dial{owner: owner, cancel: cancel, done: make(chan struct{})}
	owner.dial = d
	p.dials = append(p.dials, d)
	go func() {
		p.runDial(ctx, d)
		d.endedAt = time.Now()
		p.update(func() { p.finishDial(d) })
		close(d.done)
	}()
	return d
}

// awaitDials briefly waits for the dials in progress, so that closing the pool can end their sessions with QUIT. It runs
// without the lock.
func (p *pool) awaitDials() {
	var dials []*dial
	p.update(func() {
		dials = slices.Clone(p.dials)
		p.retireIdleSessions() // they may occupy the connections that the dials wait for
	})
	timeout := time.After(maxCloseWait)
	for _, d := range dials {
		select {
		case <-d.done:
		case <-timeout:
			return
		}
	}
}

// runDial sets the result of d. It runs without the lock, and outside the engine's recovery from panics.
func (p *pool) runDial(ctx context.Context, d *dial) {
	defer func() {
		if v := recover(); v != nil {
			d.panicked = true
			d.result = sessionResult{at: stageConnect, err: fmt.Errorf("panic while connecting to the SMTP server: %v", v)}
		}
	}()
	// A session that took longer would be too old to use. After a panic, cancel also closes the connection.
	ctx, cancel := context.WithTimeout(ctx, maxSessionAge)
	defer cancel()
	c, at, err := p.open(ctx, func() {
		p.update(func() {
			d.replied = true
			p.leaveWindow(d)
		})
	})
	d.result = sessionResult{session: c, at: at, err: err}
}

func (p *pool) finishDial(d *dial) {
	if !slices.Contains(p.dials, d) { // cancelled
		if d.result.err == nil {
			p.retireSession(d.result.session)
		}
		return
	}
	p.removeDial(d)
	if d.result.err != nil {
		p.recordFailedDial(d)
		return
	}
	p.addNewSession(d.result.session)
	p.recordSuccessfulDial()
}

// removeDial removes d from the dials in progress. d keeps its owner, which may still have to get its error.
func (p *pool) removeDial(d *dial) {
	p.dials = slices.DeleteFunc(p.dials, func(other *dial) bool { return other == d })
	p.leaveWindow(d)
	if d.owner != nil {
		d.owner.dial = nil
	}
}

func (p *pool) cancelDial(d *dial, cause error) {
	d.cancel(cause)
	p.removeDial(d)
}

// cancelSpareDials cancels the dials without an owner. They may hang forever, and a later email would wait for them
// instead of dialing.
func (p *pool) cancelSpareDials() {
	for i := len(p.dials) - 1; i >= 0; i-- {
		if d := p.dials[i]; d.owner == nil {
			p.cancelDial(d, context.Canceled)
		}
	}
}

func (p *pool) enterWindow(d *dial) {
	d.inWindow = true
	p.inWindow++
	p.updateAfter(maxWindowTime, func() { p.leaveWindow(d) })
}

// leaveWindow is idempotent.
func (p *pool) leaveWindow(d *dial) {
	if d.inWindow {
		d.inWindow = false
		p.inWindow--
	}
}
