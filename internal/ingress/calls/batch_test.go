package calls

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

// stalledAccepter blocks requests of the type "digest" until resume is closed.
type stalledAccepter struct {
	started atomic.Int64
	resume  chan struct{}
}

func (a *stalledAccepter) Accept(_ context.Context, req notifier.Request) (notifier.Accepted, error) {
	if req.Type == "digest" {
		a.started.Add(1)
		<-a.resume
	}
	return notifier.Accepted{}, nil
}

func (a *stalledAccepter) AcceptGroup(_ context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	a.started.Add(int64(len(reqs)))
	<-a.resume
	return make([]notifier.Accepted, len(reqs)), make([]error, len(reqs))
}

func TestAcceptAll_Limits(t *testing.T) {
	t.Parallel()
	for size, active := range map[int]int64{100: MaxActiveItems, 3 * itemUnit: MaxActiveItems / 4, BodyBudget: 1} {
		synctest.Test(t, func(t *testing.T) {
			engine := &stalledAccepter{resume: make(chan struct{})}
			svc, who := NewService(Config{Accepter: engine, Limits: NewLimits(), Registerer: prometheus.NewRegistry()}), &Caller{}
			var decoded atomic.Int64
			item := func(i int) Item {
				decoded.Add(1)
				return Item{Request: notifier.Request{Type: "digest", Key: strconv.Itoa(i)}, Size: size}
			}
			var batches sync.WaitGroup
			var accepted atomic.Int64
			for range MaxBatches {
				batches.Go(func() {
					for _, r := range svc.AcceptAll(t.Context(), who, 10, item) {
						if r.Err == nil {
							accepted.Add(1)
						} else if r.Err.Code != notifier.CodeOverloaded {
							t.Errorf("got %v, want overloaded", r.Err)
						}
					}
				})
			}
			synctest.Wait()
			if got := decoded.Load(); got != active+maxDecodingItems {
				t.Errorf("items of %d bytes: %d are in memory, want %d", size, got, active+maxDecodingItems)
			}
			start := time.Now()
			if r := svc.AcceptAll(t.Context(), who, 1, item); r[0].Err == nil || r[0].Err.Code != notifier.CodeOverloaded {
				t.Errorf("one batch too many: got %+v, want overloaded", r)
			}
			if _, err := svc.Accept(t.Context(), who, notifier.Request{Type: "login_code"}, start); err != nil || time.Since(start) > 0 {
				t.Errorf("single send: got %v after %s, want immediate success", err, time.Since(start))
			}
			time.Sleep(2 * batchTimeout)
			close(engine.resume)
			batches.Wait()
			if engine.started.Load() != active || accepted.Load() != active {
				t.Errorf("items of %d bytes: %d started and %d accepted, want %d", size, engine.started.Load(), accepted.Load(), active)
			}
			if !svc.Limits.items.TryAcquire(MaxActiveItems) || !svc.Limits.batches.TryAcquire(MaxBatches) {
				t.Error("capacity was not released")
			}
		})
	}
}
