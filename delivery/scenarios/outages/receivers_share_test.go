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
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// brokenTenth is a channel whose hosts respond after 100 ms, except those whose name ends in 9.
type brokenTenth struct {
	failure channels.Result
	takes   time.Duration
	// arrived maps each URL of a working host to the time of its request.
	arrived sync.Map
}

func (b *brokenTenth) Send(ctx context.Context, c *channels.Call) channels.Result {
	url := c.Delivery.Address.Value
	broken := strings.Contains(url, "9/")
	if (!broken || b.failure.Outcome != notifier.OutcomeNotSent) && c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	res, takes := b.failure, b.takes
	if !broken {
		b.arrived.Store(url, time.Now())
		res, takes = channels.Result{Outcome: notifier.OutcomeSent}, 100*time.Millisecond
	}
	select {
	case <-time.After(takes):
	case <-ctx.Done():
	}
	return res
}

func (*brokenTenth) Close() error { return nil }

// A tenth of the hosts fail, and each event goes to all hosts. The others get it within two seconds of virtual time.
func TestReceivers_ATenthFails(t *testing.T) {
	deliverytest.RequireThoroughOrRace(t)
	t.Parallel()
	hosts, events := testkit.Size(80, 1000), testkit.Size(5, 8)
	unreachable := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
	for name, tc := range map[string]struct {
		slots int
		takes time.Duration
		res   channels.Result
	}{
		"refused":          {delivery.DefaultMaxInFlight, 0, unreachable},
		"503":              {delivery.DefaultMaxInFlight, 0, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)},
		"no response":      {800, time.Minute, deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut)},
		"connections hang": {800, time.Minute, unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				channel := &brokenTenth{failure: tc.res, takes: tc.takes}
				w := deliverytest.NewReceiverWorld(t, tc.slots, 5, func(c *delivery.Config, _ map[string]string) {
					site := c.Accounts[notifier.ChannelWebPush]["site"]
					site.Channel, site.RetryBudget = channel, channels.DefaultRetryBudget
					c.Accounts[notifier.ChannelWebPush]["site"] = site
				})
				late := 0
				for event := range events {
					began, urls := time.Now(), make([]string, hosts)
					for first := 0; first < hosts; first += 40 {
						req := deliverytest.NewRequest("digest", fmt.Sprint(event, "-", first))
						req.To = map[notifier.Channel][]notifier.Address{}
						for i := first; i < first+40; i++ {
							urls[i] = fmt.Sprintf("https://host-%d/%d", i, event)
							req.To[notifier.ChannelWebPush] = append(req.To[notifier.ChannelWebPush], notifier.Address{Value: urls[i]})
						}
						w.Accept(req)
					}
					time.Sleep(2 * time.Second)
					for i, url := range urls {
						if at, ok := channel.arrived.Load(url); i%10 != 9 && (!ok || at.(time.Time).Sub(began) > 2*time.Second) {
							late++
						}
					}
					time.Sleep(time.Duration(event/5) * 20 * time.Second) // later events meet timeouts and probes
					// Without other traffic, only the broken hosts' probes have run.
					for _, v := range w.Engine.AccountViews() {
						if v.Why != notifier.ReasonNone {
							t.Errorf("after event %d: got %+v, want the account's breaker closed", event, v)
						}
					}
				}
				healthy := events * hosts * 9 / 10
				if t.Logf("%d of %d were late", late, healthy); late*100 > healthy {
					t.Error("want at most 1%")
				}
			})
		})
	}
}
