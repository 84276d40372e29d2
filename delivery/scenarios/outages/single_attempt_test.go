package outages

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// singleAttemptTerms returns every way in which a send_first policy can allow only one attempt.
func singleAttemptTerms() map[string]string {
	return map[string]string{
		"unknown: stop":          "unknown: stop",
		"keyed without a window": "unknown: resend_keyed",
		"max_unknown: 1":         "retry: {max_unknown: 1}",
		"max_attempts: 1":        "retry: {max_attempts: 1}",
	}
}

// singleAttemptSetup is an outage that lasts for all the messages of one type.
type singleAttemptSetup struct {
	channels  string
	hasBackup bool
	// retries is the number of other messages, which have attempts to spare and have already failed once.
	retries int
	// mostLost limits the losses of claim_first, so that the comparison with it is meaningful.
	mostLost int
}

func (s singleAttemptSetup) countLosses(t *testing.T, terms string) (lost int) {
	const (
		common = "data: {n: {required: true}}\nexpires_after: 24h\n"
		outage = 200 * time.Second
	)
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{
			Phases: deliverytest.FailFor(outage, deliverytest.Result500),
			Traffic: []deliverytest.MessageStream{deliverytest.SendAt("alert", 0, s.retries),
				deliverytest.SendEvery("single", 13*time.Second, 40*time.Second, outage)},
			Policies: map[string]string{
				"alert":  common + "order: send_first\nchannels: [{channel: sms, account: main}]",
				"single": common + s.channels + "\n" + terms,
			},
			HasBackup:   s.hasBackup,
			IgnoresKeys: true,
		})
		r.Play()
		got := r.CountArrivals()["single"]
		if got.MostRequests > 1 {
			t.Errorf("%q: a message had %d requests, want one", terms, got.MostRequests)
		}
		t.Logf("%q: %d of %d lost", terms, got.Lost, got.Accepted)
		lost = got.Lost
	})
	return lost
}

func TestSingleAttempt_LosesNoMoreThanClaimFirst(t *testing.T) {
	t.Parallel()
	const (
		sms   = "channels: [{channel: sms, account: main}]"
		route = "route: first\nchannels: [{channel: sms, account: main, give_up_after: 30s}, apns]"
	)
	for name, setup := range map[string]singleAttemptSetup{
		"alone":                     {channels: sms, mostLost: 9},
		"beside retries":            {channels: sms, retries: 30},
		"with a backup":             {channels: sms, hasBackup: true, mostLost: 4},
		"urgent with a backup":      {channels: sms + "\npriority: high", hasBackup: true, mostLost: 4},
		"in a route":                {channels: route, mostLost: 9},
		"in a route beside retries": {channels: route, retries: 30},
		"in a route with a backup":  {channels: route, hasBackup: true, mostLost: 4},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "with a backup" {
				testkit.RequireThorough(t)
			}
			t.Parallel()
			baseline := setup.countLosses(t, "order: claim_first")
			if baseline > setup.mostLost {
				t.Errorf("claim_first lost %d messages, want at most %d", baseline, setup.mostLost)
			}
			for way, terms := range singleAttemptTerms() {
				if lost := setup.countLosses(t, "order: send_first\n"+terms); lost > baseline {
					t.Errorf("%s lost %d messages, and claim_first only %d", way, lost, baseline)
				}
			}
		})
	}
}

// A URL fails for a minute beside a healthy one. It loses five messages and two probes, and gets the rest after its repair.
func TestSingleAttempt_WaitsForItsURL(t *testing.T) {
	t.Parallel()
	const (
		down     = "https://shared.example/hook?customer=down"
		healthy  = "https://shared.example/hook?customer=2"
		messages = 20
	)
	for typ, ch := range map[string]notifier.Channel{
		"once":         notifier.ChannelWebhook,
		"unknown_stop": notifier.ChannelWebPush,
		"one_unknown":  notifier.ChannelWebhook,
	} {
		t.Run(fmt.Sprint(typ, " on ", ch), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newCustomerWorld(t, ch, time.Minute)
				watcher := watchStatus(t, w.Engine)
				for range messages {
					w.sendToEach(typ, down, healthy)
					time.Sleep(time.Second)
				}
				watcher.wantFor(70*time.Second, "") // half of the type's messages arrive
				w.Stop()
				w.wantArrivals([]string{healthy}, messages, time.Second)
				w.wantArrivals([]string{down}, messages-7, 80*time.Second)
			})
		})
	}
}

// A hop that falls back after an unknown outcome loses nothing by trying, so it must not wait for its URL.
func TestSingleAttempt_FallsBackAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newCustomerWorld(t, notifier.ChannelWebhook, 0)
		for i := range 7 {
			req := deliverytest.NewRequest("routed", fmt.Sprint("routed-", i))
			req.To[notifier.ChannelWebhook] = []notifier.Address{{Value: "https://shared.example/broken"}}
			id := w.Accept(req).ID
			time.Sleep(2 * time.Second)
			if hop := w.ReadFirstDeliveryView(id); hop.State != notifier.StateUnknown {
				t.Errorf("message %d: the first hop is %s, want it tried", i, hop.State)
			}
			if fallback := w.WaitDeliveries(id)[1]; fallback.State != notifier.StateSent {
				t.Errorf("message %d: the fallback is %s, want sent", i, fallback.State)
			}
			w.sendToEach("event", "https://shared.example/healthy")
		}
	})
}

// The messages that wait for a URL raise the alarm that their loss would have raised. Each wait counts once, and
// two of the waiting messages are then lost as probes.
func TestStatus_BlockedURL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newCustomerWorld(t, notifier.ChannelWebhook, time.Minute)
		watcher := watchStatus(t, w.Engine)
		for i := range 25 {
			w.sendToEach("once", "https://shared.example/down")
			if i < 6 {
				w.sendToEach("event", "https://shared.example/healthy")
			}
			time.Sleep(200 * time.Millisecond)
		}
		watcher.wantFor(50*time.Second, "A message type is failing on webhook")
		const want = "7 failures and 20 delayed deliveries, usually with the reason breaker"
		if problems := watcher.monitor.Problems(); !strings.HasSuffix(problems[0].Detail, want) {
			t.Errorf("got %q, want %q", problems[0].Detail, want)
		}
		time.Sleep(30 * time.Second)
		watcher.wantFor(20*time.Second, "")
	})
}
