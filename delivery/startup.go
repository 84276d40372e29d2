package delivery

import (
	"context"
	"sync"
)

// startupWait holds calls to Accept until Run is ready or has failed.
type startupWait struct {
	ended chan struct{}
	// end is idempotent.
	end func()
}

func newStartupWait() startupWait {
	ended := make(chan struct{})
	return startupWait{ended: ended, end: sync.OnceFunc(func() { close(ended) })}
}

// awaitStartup returns when the wait or ctx has ended.
func (e *Engine) awaitStartup(ctx context.Context) {
	if e.started.Load() {
		return
	}
	select {
	case <-e.startup.ended:
	case <-ctx.Done():
	}
}
