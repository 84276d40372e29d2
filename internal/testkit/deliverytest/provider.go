package deliverytest

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Provider is a fake channel that logs its requests and returns scripted results.
type Provider struct {
	// Answer returns the result of the nth call, counting from 1, for one effect key. It runs
	// after the gate. If it is nil, every call succeeds.
	Answer func(ctx context.Context, n int, c *channels.Call) channels.Result

	Mu   sync.Mutex
	Log  []Effect
	Seen chan Effect
}

// Effect is one request in a Provider's log.
type Effect struct {
	Key      string
	Delivery notifier.DeliveryID
	Fence    int64
}

func (p *Provider) Send(ctx context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	p.Mu.Lock()
	n := 1
	for _, e := range p.Log {
		if e.Key == c.Delivery.EffectKey {
			n++
		}
	}
	e := Effect{c.Delivery.EffectKey, c.Delivery.ID, c.Fence}
	p.Log = append(p.Log, e)
	answer := p.Answer
	p.Mu.Unlock()
	p.Seen <- e
	if answer == nil {
		return channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: "200"}
	}
	return answer(ctx, n, c)
}

func (p *Provider) Close() error { return nil }

// RequestCount returns the number of requests that have passed the gate.
func (p *Provider) RequestCount() int {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return len(p.Log)
}

// ScriptResults returns the nth result for a message's nth call, and success after the last.
func ScriptResults(results ...channels.Result) func(context.Context, int, *channels.Call) channels.Result {
	return func(_ context.Context, n int, _ *channels.Call) channels.Result {
		if n <= len(results) {
			return results[n-1]
		}
		return NewResult(notifier.OutcomeSent, "")
	}
}

// StartOutage makes the provider return the given result until the test ends the outage.
func (w *World) StartOutage(res channels.Result) (over *atomic.Bool) {
	over = new(atomic.Bool)
	w.Provider.Mu.Lock()
	defer w.Provider.Mu.Unlock()
	w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
		if over.Load() {
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		return res
	}
	return over
}

// FailKeys makes the given number of requests fail for each idempotency key.
func (w *World) FailKeys(res channels.Result, failures map[string]int) {
	w.Provider.Answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
		if n <= failures[c.Delivery.Key] {
			return res
		}
		return NewResult(notifier.OutcomeSent, notifier.ReasonNone)
	}
}

// FakeKind is a channel kind that accepts any address and content.
type FakeKind struct{ Name notifier.Channel }

func (k FakeKind) Channel() notifier.Channel { return k.Name }

func (k FakeKind) SendTimeout() time.Duration { return 20 * time.Second }

func (FakeKind) CheckAddress(a notifier.Address) error { return nil }

func (FakeKind) Prepare(f map[string]any) (notifier.Content, error) {
	return json.Marshal(f)
}
