package outages

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func withExpoFallback(next notifier.Channel, giveUpAfter, expiresAfter time.Duration) deliverytest.Option {
	const policy = "order: send_first\nexpires_after: %v\nroute: first\nchannels: [{channel: expo, give_up_after: %v}, %s]\ndata: {n: {required: true}}\n"
	return deliverytest.WithPolicy("alert", fmt.Sprintf(policy, expiresAfter, giveUpAfter, next))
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
				expo := &deliverytest.FakeExpo{DeadAfter: tc.receiptAfter}
				w := deliverytest.NewWorld(t, deliverytest.WithExpo(expo), withExpoFallback(notifier.ChannelAPNs, tc.giveUpAfter, tc.expiresAfter))
				for i := range pushes {
					w.Accept(deliverytest.ExpoRequest(deliverytest.NumberedKey(i)))
					time.Sleep(time.Second)
				}
				time.Sleep(5 * time.Minute)
				if got := w.Provider.RequestCount(); got != tc.want || expo.PushCount() != pushes {
					t.Errorf("got %d fallbacks after %d pushes, want %d after %d", got, expo.PushCount(), tc.want, pushes)
				}
			})
		})
	}
}

// expoNode is one of several engines that send through the same Expo account.
type expoNode struct {
	*fleetNode
	expo    *deliverytest.FakeExpo
	metrics *prometheus.Registry
}

// wantAlarm checks the node's status.
func (n expoNode) wantAlarm(want bool) {
	n.T.Helper()
	line := ""
	if want {
		line = "Pushes on expo have had no receipt for 30 minutes, so they may not be arriving; check the provider's status page"
	}
	watchStatus(n.T, n.Engine).wantFor(time.Second, line)
}

// wantOverdue checks the node's metric.
func (n expoNode) wantOverdue(want bool) {
	n.T.Helper()
	if got, _ := deliverytest.ReadMetric(n.T, n.metrics, "notifier_account_receipts_overdue", "expo"); (got == 1) != want {
		n.T.Errorf("got the metric %v, want overdue: %t", got, want)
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
			n.expo = &deliverytest.FakeExpo{Stalled: stalled[i]}
			n.metrics = prometheus.NewRegistry()
			n.fleetNode = f.addNode(nil, deliverytest.WithExpo(n.expo),
				withExpoFallback(notifier.ChannelSMS, 5*time.Minute, time.Hour), deliverytest.WithRegistry(n.metrics))
		}
		for i := range pushes {
			nodes[i%len(nodes)].Accept(deliverytest.ExpoRequest(deliverytest.NumberedKey(i)))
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
			n.expo.SetStalled(false)
		}
		time.Sleep(70 * time.Second)
		sent := 0
		for _, n := range nodes {
			n.wantOverdue(false)
			n.wantAlarm(false)
			sent += n.expo.PushCount()
		}
		if fallbacks := len(f.findArrivals("", "")); sent != pushes || fallbacks > 0 {
			f.t.Errorf("got %d pushes and %d fallbacks, want %d and none", sent, fallbacks, pushes)
		}
	})
}
