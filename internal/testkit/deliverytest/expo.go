package deliverytest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// FakeExpo accepts every push, and reports its result in a polled receipt.
type FakeExpo struct {
	// DeadAfter, if set, is the delay after which each receipt reports a dead token.
	DeadAfter time.Duration

	Mu sync.Mutex
	// Stalled withholds all receipts.
	Stalled bool
	SentAt  map[string]time.Time
}

func (p *FakeExpo) Close() error { return nil }

func (p *FakeExpo) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if p.SentAt == nil {
		p.SentAt = map[string]time.Time{}
	}
	ticket := fmt.Sprint("ticket-", len(p.SentAt))
	p.SentAt[ticket] = time.Now()
	return channels.Result{Outcome: notifier.OutcomeSent, ProviderID: ticket}
}

func (p *FakeExpo) PollReceipts(_ context.Context, tickets []string) (receipts []notifier.Receipt, err error) {
	time.Sleep(2 * time.Second) // a slow response must not cost the fallback
	p.Mu.Lock()
	defer p.Mu.Unlock()
	for _, ticket := range tickets {
		if p.Stalled || time.Since(p.SentAt[ticket]) < p.DeadAfter {
			continue
		}
		r := notifier.Receipt{ProviderID: ticket, State: notifier.StateSent}
		if p.DeadAfter > 0 {
			r.State = notifier.StateRejected
			r.Reason = notifier.ReasonInvalidAddress
		}
		receipts = append(receipts, r)
	}
	return receipts, nil
}

// SetStalled withholds or releases the receipts.
func (p *FakeExpo) SetStalled(stalled bool) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Stalled = stalled
}

// PushCount returns the number of pushes that were accepted.
func (p *FakeExpo) PushCount() int {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return len(p.SentAt)
}

// WithExpo sends the type alert through p.
func WithExpo(p *FakeExpo) Option {
	return func(c *delivery.Config, policies map[string]string) {
		c.Kinds[notifier.ChannelExpo] = FakeKind{notifier.ChannelExpo}
		c.Accounts[notifier.ChannelExpo] = map[string]delivery.Account{"shop": {Channel: p}}
		policies["alert"] = "order: send_first\nexpires_after: 1h\nchannels: [expo]\ndata: {n: {required: true}}\n"
	}
}

// ExpoRequest returns a request for the type that WithExpo configures, with an Expo token and a phone number.
func ExpoRequest(key string) notifier.Request {
	req := NewRequest("alert", key)
	req.To[notifier.ChannelExpo] = []notifier.Address{{Value: "ExponentPushToken[" + key + "]"}}
	req.To[notifier.ChannelSMS] = []notifier.Address{{Value: "+12025550142"}}
	return req
}
