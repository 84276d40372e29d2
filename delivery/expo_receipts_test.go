package delivery_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
)

// fakeExpo accepts every push, and reports its result in a polled receipt.
type fakeExpo struct {
	// deadAfter, if set, is the delay after which each receipt reports a dead token.
	deadAfter time.Duration

	mu sync.Mutex
	// stalled withholds all receipts.
	stalled bool
	sentAt  map[string]time.Time
}

func (p *fakeExpo) Close() error { return nil }

func (p *fakeExpo) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return newResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sentAt == nil {
		p.sentAt = map[string]time.Time{}
	}
	ticket := fmt.Sprint("ticket-", len(p.sentAt))
	p.sentAt[ticket] = time.Now()
	return channels.Result{Outcome: notifier.OutcomeSent, ProviderID: ticket}
}

func (p *fakeExpo) PollReceipts(_ context.Context, tickets []string) (receipts []notifier.Receipt, err error) {
	time.Sleep(2 * time.Second) // a slow response must not cost the fallback
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, ticket := range tickets {
		if p.stalled || time.Since(p.sentAt[ticket]) < p.deadAfter {
			continue
		}
		r := notifier.Receipt{ProviderID: ticket, State: notifier.StateSent}
		if p.deadAfter > 0 {
			r.State = notifier.StateRejected
			r.Reason = notifier.ReasonInvalidAddress
		}
		receipts = append(receipts, r)
	}
	return receipts, nil
}

func (p *fakeExpo) setStalled(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = stalled
}

func (p *fakeExpo) pushCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.sentAt)
}

// withExpo sends the type alert through p.
func withExpo(p *fakeExpo) option {
	return func(c *delivery.Config, policies map[string]string) {
		c.Kinds[notifier.ChannelExpo] = fakeKind{notifier.ChannelExpo}
		c.Accounts[notifier.ChannelExpo] = map[string]delivery.Account{"shop": {Channel: p}}
		policies["alert"] = "order: send_first\nexpires_after: 1h\nchannels: [expo]\ndata: {n: {required: true}}\n"
	}
}

func withExpoFallback(next notifier.Channel, giveUpAfter, expiresAfter time.Duration) option {
	const policy = "order: send_first\nexpires_after: %v\nroute: first\nchannels: [{channel: expo, give_up_after: %v}, %s]\ndata: {n: {required: true}}\n"
	return withPolicy("alert", fmt.Sprintf(policy, expiresAfter, giveUpAfter, next))
}

func expoRequest(key string) notifier.Request {
	req := newRequest("alert", key)
	req.To[notifier.ChannelExpo] = []notifier.Address{{Value: "ExponentPushToken[" + key + "]"}}
	req.To[notifier.ChannelSMS] = []notifier.Address{{Value: "+12025550142"}}
	return req
}

func TestExpo_FallbackAfterASlowReceipt(t *testing.T) {
	t.Parallel()
	const pushes = 5 // one in each second of the polling interval
	for name, tc := range map[string]struct {
		giveUpAfter, expiresAfter, receiptAfter time.Duration
		want                                    int
	}{
		"10 s before give_up_after": {2 * time.Minute, time.Hour, 110 * time.Second, pushes},
		"10 s before the expiry":    {5 * time.Minute, 2 * time.Minute, 110 * time.Second, pushes},
		"after give_up_after":       {2 * time.Minute, time.Hour, 121 * time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				expo := &fakeExpo{deadAfter: tc.receiptAfter}
				w := newWorld(t, withExpo(expo), withExpoFallback(notifier.ChannelAPNs, tc.giveUpAfter, tc.expiresAfter))
				for i := range pushes {
					w.accept(expoRequest(numberedKey(i)))
					time.Sleep(time.Second)
				}
				time.Sleep(5 * time.Minute)
				if got := w.provider.requestCount(); got != tc.want || expo.pushCount() != pushes {
					t.Errorf("got %d fallbacks after %d pushes, want %d after %d", got, expo.pushCount(), tc.want, pushes)
				}
			})
		})
	}
}

// expoNode is one of several engines that send through the same Expo account.
type expoNode struct {
	*fleetNode
	expo    *fakeExpo
	metrics *prometheus.Registry
}

// wantAlarm checks the node's status.
func (n expoNode) wantAlarm(want bool) {
	n.t.Helper()
	line := ""
	if want {
		line = "Pushes on expo have had no receipt for 30 minutes, so they may not be arriving; check the provider's status page"
	}
	watchStatus(n.t, n.engine).wantFor(time.Second, line)
}

// wantOverdue checks the node's metric.
func (n expoNode) wantOverdue(want bool) {
	n.t.Helper()
	if got, _ := readMetric(n.t, n.metrics, "notifier_account_receipts_overdue", "expo"); (got == 1) != want {
		n.t.Errorf("got the metric %v, want overdue: %t", got, want)
	}
}

// Only the nodes that get no receipts report it, until Expo catches up. Nothing is resent.
func TestExpo_OverdueReceiptsOnEachNode(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		const pushes = 60
		stalled := testkit.Size([]bool{true}, []bool{true, true, false})
		nodes := make([]expoNode, len(stalled))
		for i := range nodes {
			n := &nodes[i]
			n.expo = &fakeExpo{stalled: stalled[i]}
			n.metrics = prometheus.NewRegistry()
			n.fleetNode = f.addNode(nil, withExpo(n.expo), withExpoFallback(notifier.ChannelSMS, 5*time.Minute, time.Hour), withRegistry(n.metrics))
		}
		for i := range pushes {
			nodes[i%len(nodes)].accept(expoRequest(numberedKey(i)))
			time.Sleep(333 * time.Millisecond)
		}

		time.Sleep(14 * time.Minute)
		for _, n := range nodes {
			n.wantOverdue(false)
		}
		time.Sleep(time.Minute)
		for i, n := range nodes {
			n.wantOverdue(stalled[i])
		}
		time.Sleep(14 * time.Minute)
		for _, n := range nodes {
			n.wantAlarm(false)
		}
		time.Sleep(time.Minute)
		for i, n := range nodes {
			n.wantAlarm(stalled[i])
			n.expo.setStalled(false)
		}
		time.Sleep(70 * time.Second)
		sent := 0
		for _, n := range nodes {
			n.wantOverdue(false)
			n.wantAlarm(false)
			sent += n.expo.pushCount()
		}
		if fallbacks := len(f.findArrivals("", "")); sent != pushes || fallbacks > 0 {
			f.t.Errorf("got %d pushes and %d fallbacks, want %d and none", sent, fallbacks, pushes)
		}
	})
}
