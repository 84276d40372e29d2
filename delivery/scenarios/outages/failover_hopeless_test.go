package outages

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// One SMS fails on both accounts at every retry. Its first failures may start a failover, but its later ones must not.
func TestFailover_HopelessMessage(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]deliverytest.Behavior{"500": deliverytest.Erroring,
		"transient rejection": {Result: deliverytest.TransientRejection}} {
		down := false // guarded by the provider's lock
		provider := func(isMain bool) *replayingProvider {
			return &replayingProvider{script: func(key string) reaction {
				if key == "stuck" && (isMain || failure == deliverytest.Erroring) || isMain && down {
					return reaction{Behavior: failure, transmitted: true}
				}
				if key == "stuck" {
					return reaction{Behavior: deliverytest.Rejecting, transmitted: true}
				}
				return accepted
			}}
		}
		main, backup := provider(true), provider(false)
		accounts := func(c *delivery.Config, policies map[string]string) {
			c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{
				"main":   {Channel: main, Breaker: delivery.Breaker{After: 1, Probe: 10 * time.Second}, Failover: c.Accounts[notifier.ChannelSMS]["main"].Failover},
				"backup": {Channel: backup, Breaker: delivery.Breaker{After: 5, Probe: 10 * time.Second}},
			}
			policies["text"] = "order: send_first\nexpires_after: 1h\ndata: {n: {required: true}}\nchannels: [sms]\n" +
				"retry: {initial: 1s, factor: 1, max: 1s}\n"
		}
		deliverytest.RunPair(t, name, func(p *deliverytest.ProviderPair) {
			sendOthers := func(prefix string, n int) {
				for i := range n {
					p.Submit(deliverytest.PairMessage("text", fmt.Sprint(prefix, i)))
					p.Sleep(3 * time.Second)
				}
			}
			p.Submit(deliverytest.PairMessage("text", "stuck"))
			sendOthers("early", 30)
			// Its retries can take several probes in a row, which prolongs the failover that it started.
			for i, onBackup := 0, -1; onBackup != len(backup.requests()); i++ {
				if i == 200 {
					p.T.Fatal("the first failover did not end")
				}
				onBackup = len(backup.requests())
				sendOthers(fmt.Sprint("waiting", i, "/"), 1)
			}

			onMain, onBackup := len(main.requests()), len(backup.requests())
			sendOthers("late", 40)
			isStuck := func(r loggedRequest) bool { return r.key == "stuck" }
			if !slices.ContainsFunc(main.requests()[onMain:], isStuck) {
				p.T.Fatal("the failing message was not retried")
			}
			if moved := len(backup.requests()) - onBackup; moved > 0 {
				p.T.Errorf("the backup got %d requests, want none", moved)
			}

			main.mu.Lock()
			down = true
			main.mu.Unlock()
			p.Submit(deliverytest.PairMessage("text", "first"))
			p.WantTimeline(p.Submit(deliverytest.PairMessage("text", "second")), "sent: sent@backup")
		}, accounts)
	}
}
