package recipients

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// A backlog behind a deferring cap costs a few denials per message, and is sent as fast as the cap allows.
func TestCaps_DeferralsAreStaggered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit, devices, waiting, maxDenials int
		expires                             time.Duration
		versioned                           bool
	}{
		"one per window":             {limit: 1, devices: 1, waiting: 40, maxDenials: 4, expires: time.Hour},
		"five per window":            {limit: 5, devices: 1, waiting: 100, maxDenials: 4, expires: time.Hour},
		"three devices":              {limit: 1, devices: 3, waiting: 20, maxDenials: 4, expires: time.Hour},
		"one version of each entity": {limit: 1, devices: 1, waiting: 20, maxDenials: 5, expires: time.Hour, versioned: true},
		"just enough time":           {limit: 1, devices: 1, waiting: 30, maxDenials: 8, expires: 60 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const window = 2 * time.Second
				reg := prometheus.NewRegistry()
				w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg),
					deliverytest.WithPolicy("paced", fmt.Sprintf("order: send_first\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n"+
						"expires_after: %s\ncaps: [{name: pace, limit: %d, window: %s, then: defer}]\n", c.expires, c.limit, window)))
				for i := range c.waiting {
					req := deliverytest.NewRequest("paced", fmt.Sprint(i))
					for device := 1; device < c.devices; device++ {
						req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: fmt.Sprint("device-", device)})
					}
					if c.versioned {
						req.Entity = req.Key
						req.Version = 1
					}
					w.Accept(req)
				}
				<-time.After(window / 4)
				for want := c.limit; want <= c.waiting; want += c.limit {
					if got := w.Provider.RequestCount(); got != want*c.devices {
						t.Fatalf("in window %d: got %d requests, want %d", want/c.limit, got, want*c.devices)
					}
					<-time.After(window)
				}
				denials, _ := deliverytest.ReadMetric(t, reg, "notifier_caps_denied_total", "pace")
				if got, most := int(denials), c.maxDenials*c.waiting*c.devices; got == 0 || got > most {
					t.Errorf("got %d denials, want at most %d", got, most)
				}
			})
		})
	}
}

// Stale versions are never sent, so the newest must not wait for their turns.
func TestCaps_NewestVersionTakesNextOpening(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nchannels: [apns]\nexpires_after: 1h\ncaps: [{name: chat, limit: 1, window: 5s, then: defer}]"
	deliverytest.RunScenario(t, "twenty versions", policy, func(s *deliverytest.Scenario) {
		var newest notifier.ID
		for version := 1; version <= 20; version++ {
			req := deliverytest.NewRequest("note", fmt.Sprint("v", version))
			req.Entity = "conversation"
			req.Version = int64(version)
			newest = s.Submit(req)
			time.Sleep(50 * time.Millisecond)
		}
		s.WantEnd(newest, "sent")
		s.WantCalls("v1:shop v20:shop", 5*time.Second)
	})
}
