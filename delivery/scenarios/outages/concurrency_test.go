package outages

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestAdaptiveConcurrency(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		const configured, capacity, burst = 30, 5, 300
		p := &deliverytest.LimitedProvider{Capacity: capacity, Sent: map[string]int{}}
		deliverytest.RunScenario(t, order, "order: "+order+"\nexpires_after: 1h\nchannels: [{channel: apns}]", func(s *deliverytest.Scenario) {
			sendBurst := func(first int) (took time.Duration, limit int) {
				began := time.Now()
				var ids []notifier.ID
				for i := range burst {
					ids = append(ids, s.Accept(deliverytest.NewRequest("note", deliverytest.NumberedKey(first+i))).ID)
				}
				for _, id := range ids {
					s.WantEnd(id, "sent")
				}
				return time.Since(began), s.Engine.AccountViews()[0].Limit
			}
			const ideal = burst / capacity * 100 * time.Millisecond
			if took, limit := sendBurst(0); took > ideal*5/4 || limit > capacity+1 || p.Refusals > 2*configured {
				s.T.Errorf("took %s with %d refusals and a final limit of %d; want about %s, few refusals and %d", took, p.Refusals, limit, ideal, capacity)
			}
			time.Sleep(time.Minute)
			if limit := s.Engine.AccountViews()[0].Limit; limit != configured {
				s.T.Errorf("after an idle minute, the limit is %d, want %d", limit, configured)
			}
			sendBurst(4 * burst)
			p.Mu.Lock()
			p.Capacity = configured
			p.Mu.Unlock()
			sendBurst(burst)
			sendBurst(2 * burst)
			if _, limit := sendBurst(3 * burst); limit != configured {
				s.T.Errorf("after the provider recovered, the limit is %d, want %d", limit, configured)
			}
			for i := range 5 * burst {
				if n := p.Sent[deliverytest.NumberedKey(i)]; n != 1 {
					s.T.Errorf("message %d was sent %d times", i, n)
				}
			}
		}, func(_ *testing.T, c *delivery.Config) {
			c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: p, MaxInFlight: configured}}
		})
	}
}
