package outages

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// customerEndpoints is a channel whose URLs behave as they are named: "broken" returns 500, "hanging" times out, and
// "down" returns 500 until recoversAt. All others work.
type customerEndpoints struct {
	recoversAt time.Time

	mu sync.Mutex
	// delays holds, for each URL, the time from acceptance to arrival of each message.
	delays               map[string][]time.Duration
	hanging, mostHanging int
}

func (e *customerEndpoints) Send(ctx context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	url := c.Delivery.Address.Value
	if strings.Contains(url, "hanging") {
		e.addHanging(1)
		<-ctx.Done()
		e.addHanging(-1)
		return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)
	}
	time.Sleep(100 * time.Millisecond)
	e.mu.Lock()
	defer e.mu.Unlock()
	down := strings.Contains(url, "down") && time.Now().Before(e.recoversAt)
	if down || strings.Contains(url, "broken") {
		return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
	}
	e.delays[url] = append(e.delays[url], time.Since(c.Delivery.AcceptedAt))
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (e *customerEndpoints) addHanging(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hanging += n
	e.mostHanging = max(e.mostHanging, e.hanging)
}

func (*customerEndpoints) Close() error { return nil }

// customerWorld is an engine with default limits and retries that sends to customerEndpoints.
type customerWorld struct {
	*deliverytest.World
	endpoints *customerEndpoints
	channel   notifier.Channel
	requests  int
}

// newCustomerWorld starts an engine whose "down" URLs recover after outage.
func newCustomerWorld(t *testing.T, ch notifier.Channel, outage time.Duration) *customerWorld {
	t.Helper()
	endpoints := &customerEndpoints{recoversAt: time.Now().Add(outage), delays: map[string][]time.Duration{}}
	w := deliverytest.NewWorld(t, func(c *delivery.Config, policies map[string]string) {
		common := fmt.Sprintf("channels: [%s]\nexpires_after: 24h\ndata: {n: {required: true}}\n", ch)
		policies["event"] = common + "order: send_first"
		policies["once"] = common + "order: claim_first"
		policies["unknown_stop"] = common + "order: send_first\nunknown: stop"
		policies["one_unknown"] = common + "order: send_first\nretry: {max_unknown: 1}"
		policies["routed"] = fmt.Sprintf("channels: [{channel: %s, give_up_after: 1h}, apns]\n", ch) +
			"route: first\nexpires_after: 24h\ndata: {n: {required: true}}\norder: send_first\nretry: {max_unknown: 1}"
		c.Kinds[ch] = deliverytest.FakeKind{Name: ch}
		c.Accounts[ch] = map[string]delivery.Account{"main": {
			Channel:     endpoints,
			RetryBudget: channels.DefaultRetryBudget,
			Breaker:     delivery.Breaker{After: channels.DefaultBreakerAfter, Probe: 10 * time.Second},
		}}
	})
	return &customerWorld{World: w, endpoints: endpoints, channel: ch}
}

// sendToEach sends one notification per URL.
func (w *customerWorld) sendToEach(typ string, urls ...string) {
	for _, url := range urls {
		w.requests++
		req := deliverytest.NewRequest(typ, deliverytest.NumberedKey(w.requests))
		req.To = map[notifier.Channel][]notifier.Address{w.channel: {{Value: url}}}
		w.Accept(req)
	}
}

// wantArrivals checks that each URL got exactly n messages, each within limit. The engine must be stopped.
func (w *customerWorld) wantArrivals(urls []string, n int, limit time.Duration) {
	w.T.Helper()
	var longest time.Duration
	for _, url := range urls {
		delays := w.endpoints.delays[url]
		if len(delays) != n || slices.Max(delays) > limit {
			w.T.Fatalf("%s got messages after %v, want %d within %v", url, delays, n, limit)
		}
		longest = max(longest, slices.Max(delays))
	}
	w.T.Logf("%d messages arrived within %v", n*len(urls), longest)
}

func endpointURLs(format string, n int) []string {
	urls := make([]string, n)
	for i := range urls {
		urls[i] = fmt.Sprintf(format, i)
	}
	return urls
}

// Of 300 endpoints, 100 share a host, on which ten are broken. Another host is down for six hours.
func TestSharedHost_ManyCustomers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		events := testkit.Size(2, 24)
		outage := time.Duration(testkit.Size(1, 360)) * time.Minute
		longestBackoff := time.Duration(testkit.Size(3, 370)) * time.Minute
		broken := endpointURLs("https://shared.example/broken/%d", 10)
		down := endpointURLs("https://down.example/%d", 10)
		healthy := slices.Concat(endpointURLs("https://shared.example/%d", 90), endpointURLs("https://own-%d.example/", 190))

		w := newCustomerWorld(t, notifier.ChannelWebhook, outage)
		for range events {
			w.sendToEach("event", slices.Concat(broken, down, healthy)...)
			time.Sleep(outage / time.Duration(events))
		}
		time.Sleep(longestBackoff)
		w.Stop()
		w.wantArrivals(healthy, events, time.Minute)
		w.wantArrivals(down, events, outage+longestBackoff)
	})
}

func TestSharedHost_BrokenURLDoesNotDelayOthers(t *testing.T) {
	t.Parallel()
	for _, ch := range []notifier.Channel{notifier.ChannelWebhook, notifier.ChannelWebPush} {
		t.Run(string(ch), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newCustomerWorld(t, ch, 0)
				healthy := endpointURLs("https://shared.example/%d", 2)
				types := []string{"once", "event", "once"}
				for _, typ := range types {
					w.sendToEach("event", slices.Repeat([]string{"https://shared.example/broken"}, 10)...)
					time.Sleep(15 * time.Second)
					w.sendToEach(typ, healthy...)
					time.Sleep(soon)
				}
				w.Stop()
				w.wantArrivals(healthy, len(types), soon)
			})
		})
	}
}

// Healthy URLs keep closing the breaker, which must not give the account's slots to a hanging URL's backlog.
func TestSharedHost_HangingURLKeepsItsLimit(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]time.Duration{"quiet host": 10 * time.Second, "busy host": 300 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newCustomerWorld(t, notifier.ChannelWebhook, 0)
				w.sendToEach("event", slices.Repeat([]string{"https://shared.example/hanging"}, 60)...)
				time.Sleep(21 * time.Second)
				healthy := endpointURLs("https://shared.example/%d", int(30*time.Second/pause))
				for _, url := range healthy {
					w.sendToEach("event", url)
					time.Sleep(pause)
				}
				time.Sleep(3 * time.Minute)
				w.Stop()
				if most := w.endpoints.mostHanging; most != channels.DefaultBreakerAfter {
					t.Errorf("the hanging URL had %d calls at once, want %d", most, channels.DefaultBreakerAfter)
				}
				w.wantArrivals(healthy, 1, 3*time.Minute)
			})
		})
	}
}

// In an outage of the whole host, early probes lose only one message that cannot be retried.
func TestSharedHost_OutageLosesOneEarlyProbe(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"once", "unknown_stop", "one_unknown"} {
		t.Run(typ, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newCustomerWorld(t, notifier.ChannelWebhook, 9*time.Second)
				w.sendToEach("event", endpointURLs("https://down.example/retried/%d", channels.DefaultBreakerAfter)...)
				urls := endpointURLs("https://down.example/%d", 8)
				for _, url := range urls {
					time.Sleep(time.Second)
					w.sendToEach(typ, url)
				}
				time.Sleep(20 * time.Second)
				w.Stop()
				w.wantArrivals(urls[1:], 1, 20*time.Second)
			})
		})
	}
}
