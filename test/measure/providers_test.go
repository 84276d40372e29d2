//go:build measure

package measure

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// providerRun is a SQLite server with one type per order, whose provider responds after a delay.
type providerRun struct {
	*e2e.Server
	sim     *simulate.Server
	channel string
	arrived atomic.Int64
}

func newProviderRun(t *testing.T, channel string, latency time.Duration, inFlight int) *providerRun {
	r := &providerRun{channel: channel}
	r.sim = e2e.StartProvidersWith(t, simulate.Config{Arrived: func(simulate.Entry) { r.arrived.Add(1) }})
	r.sim.SetFaults([]simulate.Fault{{Channel: channel, Kind: simulate.FaultDelay, Delay: latency}})
	policies := map[string]string{}
	for _, order := range e2e.BothOrders {
		policies[string(order)] = fmt.Sprintf("order: %s\nchannels: [{channel: %s, template: note}]\ndata: {text: {required: true}}\nexpires_after: 1h\n", order, channel)
	}
	dir, f := e2e.WriteInstallation(t, r.sim, inFlight, policies), r.sim.Files()
	e2e.AddSMS(t, dir, r.sim)
	e2e.ReplaceInConfig(t, dir, "provider: twilio,", fmt.Sprintf("provider: twilio, max_in_flight: %d,", inFlight))
	e2e.ReplaceInConfig(t, dir, "channels:\n", fmt.Sprintf(`channels:
  fcm:
    app: {credentials_file: %q, endpoint: %q, ca_file: %q, allow_private: true, max_in_flight: %d}
  webpush:
    site: {vapid_private_key: %q, subject: "mailto:ops@example.com", endpoint: %q, allow_private: true, max_in_flight: %[4]d}
`, f.FCMCredentialsFile, r.sim.FCMURL(), f.CAFile, inFlight, f.VAPIDPrivateKey, r.sim.HTTPURL()))
	r.Server = e2e.NewServer(t, testkit.Binary(t), dir)
	return r
}

// upload sends a fan-out to the recipients first to first+n-1.
func (r *providerRun) upload(order notifier.Order, first, n int) {
	var file strings.Builder
	rows := [][]string{{"recipient", r.channel}}
	for i := first; i < first+n; i++ {
		address := e2e.AddressOf(r.sim, r.channel, i)
		switch r.channel {
		case "fcm":
			address = fmt.Sprintf("token:APA91b%0140d", i)
		case "webpush":
			subscription, _ := json.Marshal(r.sim.Subscription(fmt.Sprint(i)))
			address = string(subscription)
		}
		rows = append(rows, []string{fmt.Sprint("u_", i), address})
	}
	if err := csv.NewWriter(&file).WriteAll(rows); err != nil {
		r.T.Fatal(err)
	}
	cmd := exec.Command(r.Bin, "fanout", "-", "-server", r.URL(), "-type", string(order), "-key", fmt.Sprint(first), "-data", "text=hello")
	cmd.Stdin = strings.NewReader(file.String())
	if out, err := cmd.CombinedOutput(); err != nil {
		r.T.Fatalf("upload: %v: %.500s", err, out)
	}
}

// awaitRate waits until the provider has n requests, and returns their rate per second.
func (r *providerRun) awaitRate(n int) float64 {
	testkit.Eventually(r.T, "the provider has every message", func() bool { return r.arrived.Load() >= int64(n) })
	log := r.sim.Effects()
	if got := e2e.CountEffects(log); got != n || len(log) != n {
		r.T.Errorf("got %d requests and %d effects, want %d", len(log), got, n)
	}
	return float64(n) / log[n-1].Time.Sub(log[0].Time).Seconds()
}

func TestMeasureProviders_Rate(t *testing.T) {
	for _, c := range []struct {
		channel string
		latency time.Duration
	}{{"apns", 75}, {"fcm", 75}, {"webpush", 75}, {"webhook", 100}, {"email", 120}, {"sms", 200}} {
		for _, order := range e2e.BothOrders {
			for _, inFlight := range []int{100, 400} {
				t.Run(fmt.Sprint(c.channel, "/", order, "/", inFlight), func(t *testing.T) {
					r, n := newProviderRun(t, c.channel, c.latency*time.Millisecond, inFlight), 20*inFlight
					r.Start()
					r.upload(order, 1, n)
					t.Logf("%.0f messages per second at a latency of %d ms", r.awaitRate(n), c.latency)
				})
			}
		}
	}
}

func TestMeasureProviders_ConnectionLimit(t *testing.T) {
	const emails, connections, latency = 1000, 10, 120 * time.Millisecond
	var refused atomic.Int64
	r := newProviderRun(t, "email", latency, 100)
	e2e.ReplaceInConfig(t, r.Dir, r.sim.SMTPAddr(), e2e.LimitConnections(t, r.sim.SMTPAddr(), connections, &refused))
	r.Start()
	r.upload(notifier.OrderSendFirst, 1, emails)
	share := r.awaitRate(emails) * latency.Seconds() / connections
	if t.Logf("%.2f of the server's capacity, %d refused connections", share, refused.Load()); share < 0.7 || refused.Load() >= 150 {
		t.Error("want at least 0.7 of the capacity and under 150 refusals")
	}
}

func TestMeasureProviders_Fairness(t *testing.T) {
	const backlog = 5000
	r := newProviderRun(t, "sms", 200*time.Millisecond, 100)
	r.Start()
	r.upload(notifier.OrderSendFirst, 1, backlog)
	r.upload(notifier.OrderSendFirst, backlog+1, 1)
	r.MustSend(e2e.MessageTo(r.sim, "send_first", "sms", backlog+2), false)
	before := int(r.arrived.Load())
	r.awaitRate(backlog + 2)
	for name, n := range map[string]int{"another fan-out": backlog + 1, "a single send": backlog + 2} {
		position := slices.IndexFunc(r.sim.Effects(), func(e simulate.Entry) bool { return e.Address == e2e.AddressOf(r.sim, "sms", n) })
		share := float64(max(position-before, 0)) / float64(backlog-before)
		if t.Logf("%s waited for %.2f of the backlog", name, share); share > 0.05 {
			t.Error("want at most 0.05")
		}
	}
}
