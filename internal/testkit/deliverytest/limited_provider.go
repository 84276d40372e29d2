package deliverytest

import (
	"context"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// LimitedProvider refuses calls beyond its capacity, and takes 100 ms for the others.
type LimitedProvider struct {
	Mu                         sync.Mutex
	Capacity, Active, Refusals int
	Sent                       map[string]int
}

func (p *LimitedProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	time.Sleep(time.Millisecond)
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if p.Active >= p.Capacity {
		p.Refusals++
		c.Guard.ProveUnsent()
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, Congested: true}
	}
	if c.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	p.Active++
	p.Mu.Unlock()
	time.Sleep(100 * time.Millisecond)
	p.Mu.Lock()
	p.Active--
	p.Sent[c.Delivery.Key]++
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (p *LimitedProvider) Close() error { return nil }
