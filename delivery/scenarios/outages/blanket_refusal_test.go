package outages

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func refusingWith(status string) deliverytest.Behavior {
	return deliverytest.Behavior{Result: channels.Result{Outcome: notifier.OutcomeRejected,
		Reason: notifier.ReasonRefused, MayBeBlanket: true, ProviderStatus: status}}
}

func TestBlanketRefusal(t *testing.T) {
	t.Parallel()
	const sent, rejected, waiting = notifier.StateSent, notifier.StateRejected, notifier.StatePending
	prohibiting := refusingWith("550 Administrative prohibition")
	withoutBackup := func(c *delivery.Config, policies map[string]string) {
		c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"main": {
			Channel: c.Accounts[notifier.ChannelEmail]["main"].Channel,
			Breaker: delivery.Breaker{After: channels.DefaultBreakerAfter, Probe: channels.DefaultBreakerProbe},
		}}
		delete(policies, "direct") // it names the backup
		const common = "order: send_first\nexpires_after: 2h\ndata: {n: {required: true}}\n"
		policies["reset"] = common + "channels: [email]\n"
		policies["stop"] = common + "channels: [email]\nunknown: stop\n"
		policies["single"] = common + "channels: [email]\nretry: {max_attempts: 1}\n"
		policies["route"] = common + "route: first\nchannels: [{channel: email, give_up_after: 1h}, sms]\n"
	}
	run := func(name string, test func(*deliverytest.ProviderPair)) {
		deliverytest.RunPair(t, name, test, withoutBackup)
	}
	want := func(p *deliverytest.ProviderPair, state notifier.State, ids ...notifier.ID) {
		p.T.Helper()
		for _, id := range ids {
			n, err := p.Engine.Notification(p.T.Context(), "default", id)
			if err != nil {
				p.T.Fatal(err)
			}
			if n.Deliveries[0].State != state {
				p.T.Errorf("%s: got %q, want %s", n.Key, p.Timeline(id), state)
			}
		}
	}
	reset := func(p *deliverytest.ProviderPair, key string) notifier.ID {
		return p.Submit(deliverytest.PairMessage("reset", key))
	}

	run("after an outage", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Unreachable)
		var ids []notifier.ID
		for i := range 12 { // the last ones wait behind the breaker without an attempt
			ids = append(ids, reset(p, fmt.Sprint("k", i)))
		}
		ids = append(ids, p.Submit(deliverytest.PairMessage("stop", "stop")))
		p.Main.Set(prohibiting)
		p.Sleep(30 * time.Second)
		want(p, waiting, ids...)
		p.Main.Set(deliverytest.Working)
		p.Sleep(12 * time.Minute)
		want(p, sent, ids...)
	})
	run("three recipients alike", func(p *deliverytest.ProviderPair) {
		var ids []notifier.ID
		for i := range 4 {
			p.Main.Set(refusingWith(fmt.Sprint("550 Administrative prohibition, session a", i)))
			ids = append(ids, reset(p, fmt.Sprint("k", i)))
		}
		want(p, rejected, ids[:2]...)
		want(p, rejected, p.Submit(deliverytest.PairMessage("claim_first", "once")), p.Submit(deliverytest.PairMessage("single", "single")))
		p.Main.Set(prohibiting) // from here on, only their own attempts are evidence
		p.Sleep(3 * time.Minute)
		want(p, waiting, ids[2:]...)

		p.Main.Set(deliverytest.Working)
		reset(p, "accepted")
		p.Main.Set(prohibiting)
		p.Sleep(6 * time.Minute)
		want(p, rejected, ids[2:]...)
	})
	run("hop with a fallback", func(p *deliverytest.ProviderPair) {
		p.Main.Set(prohibiting)
		want(p, rejected, reset(p, "a"), reset(p, "b"), p.Submit(deliverytest.PairMessage("route", "c")))
	})
	run("different replies", func(p *deliverytest.ProviderPair) {
		for i, status := range []string{"550 Blocked", "550 Denied", "554 Denied"} {
			p.Main.Set(refusingWith(status))
			want(p, rejected, reset(p, fmt.Sprint("k", i)))
		}
	})
	run("one recipient", func(p *deliverytest.ProviderPair) {
		p.Main.Set(prohibiting)
		for i := range 4 {
			req := deliverytest.PairMessage("reset", fmt.Sprint("k", i))
			req.To[notifier.ChannelEmail][0].Value = "ann@example.com"
			want(p, rejected, p.Submit(req))
		}
	})
	run("refusals between sends", func(p *deliverytest.ProviderPair) {
		for i := range 4 {
			p.Main.Set(prohibiting)
			want(p, rejected, reset(p, fmt.Sprint("refused", i)))
			p.Main.Set(deliverytest.Working)
			want(p, sent, reset(p, fmt.Sprint("sent", i)))
		}
	})
	run("old refusals", func(p *deliverytest.ProviderPair) {
		p.Main.Set(prohibiting)
		want(p, rejected, reset(p, "a"), reset(p, "b"))
		p.Sleep(16 * time.Minute)
		want(p, rejected, reset(p, "c"))
	})
	run("outage before the delivery", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Unreachable)
		first := reset(p, "a")
		p.Main.Set(deliverytest.Working)
		p.Sleep(10 * time.Second)
		want(p, sent, first)
		p.Main.Set(prohibiting)
		want(p, rejected, reset(p, "b"))
	})
}
