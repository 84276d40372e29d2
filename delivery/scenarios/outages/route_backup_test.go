package outages

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// wantFallbacks checks how many of the notifications reached their recipient by SMS, and that the others got an email.
func wantFallbacks(p *deliverytest.ProviderPair, ids []notifier.ID, want int) {
	p.T.Helper()
	got := 0
	for _, id := range ids {
		n, err := p.Engine.Notification(p.T.Context(), "default", id)
		if err != nil {
			p.T.Fatal(err)
		}
		if states := deliverytest.DescribeStates(n); strings.HasSuffix(states, ", sent") {
			got++
		} else if states != "sent, suppressed gave_up" {
			p.T.Errorf("%s is %q, with the email %q", n.Key, states, p.Timeline(id))
		}
	}
	if got != want {
		p.T.Errorf("%d of %d emails went as SMS, want %d", got, len(ids), want)
	}
}

func TestRoute_BulkWithBackup(t *testing.T) {
	t.Parallel()
	const count = 12
	greylisting := deliverytest.Behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent,
		Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}}
	slowBackup := deliverytest.WithEmailAccount("backup", func(a *delivery.Account) { a.MaxPerSecond = 1 })
	workingSMS := func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"main": {Channel: deliverytest.NewProviderPair().Main}}
	}
	sendCampaign := func(p *deliverytest.ProviderPair, n int) (ids []notifier.ID) {
		for i := range n {
			ids = append(ids, p.Accept(deliverytest.PairMessage("bulk_route", deliverytest.NumberedKey(i))).ID)
		}
		return ids
	}
	for name, failure := range map[string]deliverytest.Behavior{"unreachable": deliverytest.Unreachable,
		"erroring": deliverytest.Erroring, "throttling": deliverytest.Throttling(10 * time.Second)} {
		deliverytest.RunPair(t, "the primary is "+name, func(p *deliverytest.ProviderPair) {
			p.Main.Set(failure)
			ids := sendCampaign(p, count)
			// The backoff after an unknown outcome lasts up to two minutes, and the backup then sends one email a second.
			p.Sleep(2*time.Minute + count*time.Second)
			wantFallbacks(p, ids, 0)
		}, slowBackup, workingSMS, deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.Breaker = delivery.Breaker{After: 5, Probe: 3 * time.Second} }))
	}
	deliverytest.RunPair(t, "the backup fails too", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Unreachable)
		p.Backup.Set(deliverytest.Unreachable)
		ids := sendCampaign(p, count)
		p.Sleep(20 * time.Second)
		wantFallbacks(p, ids, count)
	}, workingSMS)
	deliverytest.RunPair(t, "the backup fails while the campaign is queued", func(p *deliverytest.ProviderPair) {
		ids := sendCampaign(p, 30)
		p.Sleep(5 * time.Second)
		p.Backup.Set(deliverytest.Unreachable)
		p.Sleep(30 * time.Second)
		wantFallbacks(p, ids[20:], 10)
	}, slowBackup, workingSMS, deliverytest.Forced)
	deliverytest.RunPair(t, "the backup defers the message", func(p *deliverytest.ProviderPair) {
		p.Backup.Set(greylisting)
		ids := sendCampaign(p, 1)
		p.Sleep(5 * time.Second)
		wantFallbacks(p, ids, 1)
	}, workingSMS, deliverytest.Forced)
	deliverytest.RunPair(t, "a working primary defers the message", func(p *deliverytest.ProviderPair) {
		p.Main.Set(greylisting)
		ids := sendCampaign(p, 1)
		p.Sleep(90 * time.Second)
		wantFallbacks(p, ids, 1)
	}, workingSMS)
	deliverytest.RunPair(t, "the backup cannot take the message", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Unreachable)
		req := deliverytest.PairMessage("bulk_route", "k")
		req.To[notifier.ChannelEmail][0].Account = "main"
		id := p.Accept(req).ID
		p.Sleep(40 * time.Second)
		wantFallbacks(p, []notifier.ID{id}, 1)
	}, workingSMS)
}
