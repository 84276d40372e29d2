package delivery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// wantFallbacks checks how many of the notifications reached their recipient by SMS, and that the others got an email.
func (p *providerPair) wantFallbacks(ids []notifier.ID, want int) {
	p.t.Helper()
	got := 0
	for _, id := range ids {
		n, err := p.engine.Notification(p.t.Context(), "default", id)
		if err != nil {
			p.t.Fatal(err)
		}
		if states := describeStates(n); strings.HasSuffix(states, ", sent") {
			got++
		} else if states != "sent, suppressed gave_up" {
			p.t.Errorf("%s is %q, with the email %q", n.Key, states, p.timeline(id))
		}
	}
	if got != want {
		p.t.Errorf("%d of %d emails went as SMS, want %d", got, len(ids), want)
	}
}

func TestRoute_BulkWithBackup(t *testing.T) {
	t.Parallel()
	const count = 12
	greylisting := behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}}
	slowBackup := withEmailAccount("backup", func(a *delivery.Account) { a.MaxPerSecond = 1 })
	workingSMS := func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"main": {Channel: newProviderPair().main}}
	}
	sendCampaign := func(p *providerPair, n int) (ids []notifier.ID) {
		for i := range n {
			ids = append(ids, p.accept(pairMessage("bulk_route", numberedKey(i))).ID)
		}
		return ids
	}
	for name, failure := range map[string]behavior{"unreachable": unreachable, "erroring": erroring, "throttling": throttling(10 * time.Second)} {
		runPair(t, "the primary is "+name, func(p *providerPair) {
			p.main.set(failure)
			ids := sendCampaign(p, count)
			// The backoff after an unknown outcome lasts up to two minutes, and the backup then sends one email a second.
			p.sleep(2*time.Minute + count*time.Second)
			p.wantFallbacks(ids, 0)
		}, slowBackup, workingSMS, withEmailAccount("main", func(a *delivery.Account) { a.Breaker = delivery.Breaker{After: 5, Probe: 3 * time.Second} }))
	}
	runPair(t, "the backup fails too", func(p *providerPair) {
		p.main.set(unreachable)
		p.backup.set(unreachable)
		ids := sendCampaign(p, count)
		p.sleep(20 * time.Second)
		p.wantFallbacks(ids, count)
	}, workingSMS)
	runPair(t, "the backup fails while the campaign is queued", func(p *providerPair) {
		ids := sendCampaign(p, 30)
		p.sleep(5 * time.Second)
		p.backup.set(unreachable)
		p.sleep(30 * time.Second)
		p.wantFallbacks(ids[20:], 10)
	}, slowBackup, workingSMS, forced)
	runPair(t, "the backup defers the message", func(p *providerPair) {
		p.backup.set(greylisting)
		ids := sendCampaign(p, 1)
		p.sleep(5 * time.Second)
		p.wantFallbacks(ids, 1)
	}, workingSMS, forced)
	runPair(t, "a working primary defers the message", func(p *providerPair) {
		p.main.set(greylisting)
		ids := sendCampaign(p, 1)
		p.sleep(90 * time.Second)
		p.wantFallbacks(ids, 1)
	}, workingSMS)
	runPair(t, "the backup cannot take the message", func(p *providerPair) {
		p.main.set(unreachable)
		req := pairMessage("bulk_route", "k")
		req.To[notifier.ChannelEmail][0].Account = "main"
		id := p.accept(req).ID
		p.sleep(40 * time.Second)
		p.wantFallbacks([]notifier.ID{id}, 1)
	}, workingSMS)
}
