package outages

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// A host's 429 lowers its concurrency limit only if the host, and not a URL, is the cause.
func TestReceivers_ThrottledURLsAndHosts(t *testing.T) {
	t.Parallel()
	const slots, messages, latency = 40, 600, 400 * time.Millisecond
	withBackoff := strings.NewReplacer("apns", "webpush", "initial: 10ms, factor: 1, max: 10ms",
		"initial: 100ms, factor: 2, max: 500ms").Replace(deliverytest.ManyRetriesPolicy)
	every := func(n int, path func(int) string) func(int) string {
		return func(i int) string {
			if i%n == n-1 {
				return path(i)
			}
			return fmt.Sprint(i)
		}
	}
	oneBusy := func(int) string { return "busy" }
	for name, c := range map[string]struct {
		capacity int
		path     func(i int) string
	}{
		"one throttled URL":         {slots, every(20, oneBusy)},
		"one URL with half of them": {slots, every(2, oneBusy)},
		"many throttled URLs":       {slots, every(20, func(i int) string { return fmt.Sprint("busy", i) })},
		"a limited host, one URL":   {10, func(int) string { return "hook" }},
		"a limited host, five URLs": {10, func(i int) string { return fmt.Sprint(i % 5) }},
		"a limited host, many URLs": {10, func(i int) string { return fmt.Sprint(i) }},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "one throttled URL" && name != "a limited host, five URLs" {
				deliverytest.RequireThoroughOrRace(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewReceiverWorld(t, slots, 5, deliverytest.WithPolicy("order", withBackoff))
				var mu sync.Mutex
				var active, sent, overCapacity int
				refused := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, Congested: true}
				w.Provider.Answer = func(_ context.Context, n int, call *channels.Call) channels.Result {
					<-w.Provider.Seen
					time.Sleep(10 * time.Millisecond)
					mu.Lock()
					defer mu.Unlock()
					res := refused
					switch {
					case strings.Contains(call.Delivery.Address.Value, "busy"):
						res.RetryAfter = time.Minute
						return res
					case active == c.capacity:
						overCapacity++
						return res
					}
					active++
					mu.Unlock()
					// Latencies vary, or whole rounds of calls would end at one instant of the fake clock.
					time.Sleep(latency + time.Duration(n*37%101-50)*time.Millisecond)
					mu.Lock()
					active, sent = active-1, sent+1
					return channels.Result{Outcome: notifier.OutcomeSent}
				}
				want := 0
				for i := range messages {
					req := deliverytest.NewRequest("order", fmt.Sprint(i))
					req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebPush: {{Value: "https://chat.example/" + c.path(i)}}}
					w.Accept(req)
					if !strings.Contains(c.path(i), "busy") {
						want++
					}
				}
				// A quarter of the slots is reserved for high priority, and a new host starts with few calls.
				<-time.After(2*time.Second + time.Duration(want)*latency/time.Duration(min(c.capacity, slots*3/4))*5/4)
				mu.Lock()
				defer mu.Unlock()
				if sent != want || overCapacity > want/3 {
					t.Errorf("got %d of %d messages sent, and %d calls over the host's capacity", sent, want, overCapacity)
				}
			})
		})
	}
}
