package delivery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

func refusingWith(status string) behavior {
	return behavior{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, MayBeBlanket: true, ProviderStatus: status}}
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
	run := func(name string, test func(*providerPair)) { runPair(t, name, test, withoutBackup) }
	want := func(p *providerPair, state notifier.State, ids ...notifier.ID) {
		p.t.Helper()
		for _, id := range ids {
			n, err := p.engine.Notification(p.t.Context(), "default", id)
			if err != nil {
				p.t.Fatal(err)
			}
			if n.Deliveries[0].State != state {
				p.t.Errorf("%s: got %q, want %s", n.Key, p.timeline(id), state)
			}
		}
	}
	reset := func(p *providerPair, key string) notifier.ID { return p.send(pairMessage("reset", key)) }

	run("after an outage", func(p *providerPair) {
		p.main.set(unreachable)
		var ids []notifier.ID
		for i := range 12 { // the last ones wait behind the breaker without an attempt
			ids = append(ids, reset(p, fmt.Sprint("k", i)))
		}
		ids = append(ids, p.send(pairMessage("stop", "stop")))
		p.main.set(prohibiting)
		p.sleep(30 * time.Second)
		want(p, waiting, ids...)
		p.main.set(working)
		p.sleep(12 * time.Minute)
		want(p, sent, ids...)
	})
	run("three recipients alike", func(p *providerPair) {
		var ids []notifier.ID
		for i := range 4 {
			p.main.set(refusingWith(fmt.Sprint("550 Administrative prohibition, session a", i)))
			ids = append(ids, reset(p, fmt.Sprint("k", i)))
		}
		want(p, rejected, ids[:2]...)
		want(p, rejected, p.send(pairMessage("claim_first", "once")), p.send(pairMessage("single", "single")))
		p.main.set(prohibiting) // from here on, only their own attempts are evidence
		p.sleep(3 * time.Minute)
		want(p, waiting, ids[2:]...)

		p.main.set(working)
		reset(p, "accepted")
		p.main.set(prohibiting)
		p.sleep(6 * time.Minute)
		want(p, rejected, ids[2:]...)
	})
	run("hop with a fallback", func(p *providerPair) {
		p.main.set(prohibiting)
		want(p, rejected, reset(p, "a"), reset(p, "b"), p.send(pairMessage("route", "c")))
	})
	run("different replies", func(p *providerPair) {
		for i, status := range []string{"550 Blocked", "550 Denied", "554 Denied"} {
			p.main.set(refusingWith(status))
			want(p, rejected, reset(p, fmt.Sprint("k", i)))
		}
	})
	run("one recipient", func(p *providerPair) {
		p.main.set(prohibiting)
		for i := range 4 {
			req := pairMessage("reset", fmt.Sprint("k", i))
			req.To[notifier.ChannelEmail][0].Value = "ann@example.com"
			want(p, rejected, p.send(req))
		}
	})
	run("refusals between sends", func(p *providerPair) {
		for i := range 4 {
			p.main.set(prohibiting)
			want(p, rejected, reset(p, fmt.Sprint("refused", i)))
			p.main.set(working)
			want(p, sent, reset(p, fmt.Sprint("sent", i)))
		}
	})
	run("old refusals", func(p *providerPair) {
		p.main.set(prohibiting)
		want(p, rejected, reset(p, "a"), reset(p, "b"))
		p.sleep(16 * time.Minute)
		want(p, rejected, reset(p, "c"))
	})
	run("outage before the delivery", func(p *providerPair) {
		p.main.set(unreachable)
		first := reset(p, "a")
		p.main.set(working)
		p.sleep(10 * time.Second)
		want(p, sent, first)
		p.main.set(prohibiting)
		want(p, rejected, reset(p, "b"))
	})
}
