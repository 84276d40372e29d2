package delivery_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// limitedProvider refuses calls beyond its capacity, and takes 100 ms for the others.
type limitedProvider struct {
	mu                         sync.Mutex
	capacity, active, refusals int
	sent                       map[string]int
}

func (p *limitedProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	time.Sleep(time.Millisecond)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active >= p.capacity {
		p.refusals++
		c.Guard.ProveUnsent()
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, Congested: true}
	}
	if c.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	p.active++
	p.mu.Unlock()
	time.Sleep(100 * time.Millisecond)
	p.mu.Lock()
	p.active--
	p.sent[c.Delivery.Key]++
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (p *limitedProvider) Close() error { return nil }

func TestAdaptiveConcurrency(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		const configured, capacity, burst = 30, 5, 300
		p := &limitedProvider{capacity: capacity, sent: map[string]int{}}
		runScenario(t, order, "order: "+order+"\nexpires_after: 1h\nchannels: [{channel: apns}]", func(s *scenario) {
			sendBurst := func(first int) (took time.Duration, limit int) {
				began := time.Now()
				var ids []notifier.ID
				for i := range burst {
					ids = append(ids, s.accept(newRequest("note", numberedKey(first+i))).ID)
				}
				for _, id := range ids {
					s.wantEnd(id, "sent")
				}
				return time.Since(began), s.engine.AccountViews()[0].Limit
			}
			const ideal = burst / capacity * 100 * time.Millisecond
			if took, limit := sendBurst(0); took > ideal*5/4 || limit > capacity+1 || p.refusals > 2*configured {
				s.t.Errorf("took %s with %d refusals and a final limit of %d; want about %s, few refusals and %d", took, p.refusals, limit, ideal, capacity)
			}
			time.Sleep(time.Minute)
			if limit := s.engine.AccountViews()[0].Limit; limit != configured {
				s.t.Errorf("after an idle minute, the limit is %d, want %d", limit, configured)
			}
			sendBurst(4 * burst)
			p.mu.Lock()
			p.capacity = configured
			p.mu.Unlock()
			sendBurst(burst)
			sendBurst(2 * burst)
			if _, limit := sendBurst(3 * burst); limit != configured {
				s.t.Errorf("after the provider recovered, the limit is %d, want %d", limit, configured)
			}
			for i := range 5 * burst {
				if n := p.sent[numberedKey(i)]; n != 1 {
					s.t.Errorf("message %d was sent %d times", i, n)
				}
			}
		}, func(_ *testing.T, c *delivery.Config) {
			c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: p, MaxInFlight: configured}}
		})
	}
}
