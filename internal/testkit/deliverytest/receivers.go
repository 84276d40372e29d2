package deliverytest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// ReceiverWorld is a test engine in which one account sends to many receivers, which are servers addressed by URL.
type ReceiverWorld struct {
	*World
	mu sync.Mutex
	// answers maps a host to its response. Other hosts return success.
	answers map[string]channels.Result
	// takes maps a host to the duration of each call.
	takes map[string]time.Duration
	// Per host: calls in flight (calls), their peak (most), and finished calls (ended).
	Calls, Most, Ended map[string]int
	Last               int
}

// NewReceiverWorld starts an engine with the types order (send_first) and digest (claim_first). Their Web Push account
// has that many slots, and a circuit breaker that opens after that many failures.
func NewReceiverWorld(t *testing.T, slots, after int, opts ...Option) *ReceiverWorld {
	t.Helper()
	toURL := func(policy string) string { return strings.Replace(policy, "channel: apns", "channel: webpush", 1) }
	opts = append([]Option{WithPolicy("order", toURL(ManyRetriesPolicy)), WithPolicy("digest", toURL(strings.Replace(ManyRetriesPolicy, "send_first", "claim_first", 1))),
		func(c *delivery.Config, _ map[string]string) {
			c.Kinds[notifier.ChannelWebPush] = FakeKind{notifier.ChannelWebPush}
			c.Accounts[notifier.ChannelWebPush] = map[string]delivery.Account{"site": {
				Channel: c.Accounts[notifier.ChannelAPNs]["shop"].Channel, MaxInFlight: slots, Breaker: delivery.Breaker{After: after, Probe: 10 * time.Second},
			}}
		}}, opts...)
	w := &ReceiverWorld{World: NewWorld(t, opts...), answers: map[string]channels.Result{}, takes: map[string]time.Duration{},
		Calls: map[string]int{}, Most: map[string]int{}, Ended: map[string]int{}}
	w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
		host := strings.Split(c.Delivery.Address.Value, "/")[2]
		w.mu.Lock()
		w.Calls[host]++
		w.Most[host] = max(w.Most[host], w.Calls[host])
		takes := w.takes[host]
		w.mu.Unlock()
		time.Sleep(takes)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.Calls[host]--
		w.Ended[host]++
		if res, ok := w.answers[host]; ok {
			return res
		}
		return channels.Result{Outcome: notifier.OutcomeSent}
	}
	return w
}

// SetResponse sets a receiver's response. nil means success.
func (w *ReceiverWorld) SetResponse(host string, res *channels.Result) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if delete(w.answers, host); res != nil {
		w.answers[host] = *res
	}
}

// SetLatency sets the duration of each call to a host.
func (w *ReceiverWorld) SetLatency(host string, takes time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.takes[host] = takes
}

// CallsInFlight returns the number of unfinished calls to a host.
func (w *ReceiverWorld) CallsInFlight(host string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Calls[host]
}

// FinishedCalls returns the number of finished calls to a host.
func (w *ReceiverWorld) FinishedCalls(host string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Ended[host]
}

// SendTo submits a notification for a new URL on a host.
func (w *ReceiverWorld) SendTo(typ, host string) notifier.ID {
	w.Last++
	req := NewRequest(typ, NumberedKey(w.Last))
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebPush: {{Value: fmt.Sprintf("https://%s/%d", host, w.Last)}}}
	return w.Accept(req).ID
}
