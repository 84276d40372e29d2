// Package workers reuses goroutines under load. Rendering and sending need deep stacks, and
// growing a new goroutine's stack for every message is a noticeable share of their cost.
package workers

import "sync"

// maxIdle limits the goroutines that are kept after a burst.
const maxIdle = 512

// Pool runs functions concurrently, without limiting their number. Its goroutines exit as
// soon as no function is running, so it need not be closed. The zero value is ready to use.
type Pool struct {
	mu      sync.Mutex
	running int
	idle    []chan func()
}

// Go calls f in an idle goroutine, or in a new one.
func (p *Pool) Go(f func()) {
	p.mu.Lock()
	p.running++
	last := len(p.idle) - 1
	if last < 0 {
		p.mu.Unlock()
		go p.runWorker(f)
		return
	}
	next := p.idle[last]
	p.idle = p.idle[:last]
	p.mu.Unlock()
	next <- f
}

func (p *Pool) runWorker(f func()) {
	next := make(chan func(), 1)
	for ; f != nil; f = <-next {
		f()
		if !p.parkWorker(next) {
			return
		}
	}
}

// parkWorker records that a function passed to Go has returned, and reports whether its goroutine should wait for more
// work.
func (p *Pool) parkWorker(next chan func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	switch {
	case p.running == 0:
		for _, idle := range p.idle {
			close(idle)
		}
		p.idle = nil
	case len(p.idle) < maxIdle:
		p.idle = append(p.idle, next)
		return true
	}
	return false
}
