package crash

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const primaryDown = "primary email provider down"

// failOverAndBack takes the primary through one outage before the random faults begin. A restart also clears a
// node's failover, so only here can the test require that a running node returns to the primary. The emails belong to
// the load, which later replays them.
func (p *proof) failOverAndBack() {
	node := p.Nodes[0]
	api, err := client.New(client.Config{URL: node.URL()})
	p.RequireNoError(err)
	next := firstEmail
	sendEmail := func() (order notifier.Order, sentBy string) {
		ctx, cancel := p.withTimeout()
		defer cancel()
		accepted, err := api.Send(ctx, p.message(next))
		p.RequireNoError(err)
		p.notifications, next = max(p.notifications, next+1), next+10
		n := p.awaitNotificationFinished(accepted.ID.String())
		for _, a := range n.Deliveries[0].Attempts {
			if a.Outcome == notifier.OutcomeSent.String() {
				sentBy = a.Account
			}
		}
		return n.Order, sentBy
	}
	p.primary.SetFaults(e2e.EmailOutage())
	borrowed := map[notifier.Order]bool{}
	testkit.Eventually(p.t, "the backup sends emails of both orders", func() bool {
		if order, account := sendEmail(); account == e2e.BackupAccount {
			borrowed[order] = true
		}
		return len(borrowed) == len(e2e.BothOrders) && node.Metric(e2e.FailedOverMetric) == 1
	})
	p.primary.SetFaults(nil)
	testkit.Eventually(p.t, "traffic returns to the primary", func() bool {
		time.Sleep(proveProbe / 2) // saves emails while no probe is due
		_, account := sendEmail()
		return account == e2e.PrimaryAccount && node.Metric(e2e.FailedOverMetric) == 0
	})
	p.emailsBeforeFaults = len(p.primary.Effects())
}

// flapPrimary takes the primary email provider down and up until stop is called, and leaves it up. Before each outage,
// the provider loses two responses, of which only the first belongs to a delivered email. claim_first must resend
// neither through the backup.
func (p *proof) flapPrimary() (stop func()) {
	losing := []simulate.Fault{
		{Kind: simulate.FaultDropReply, Times: 1},
		{Kind: simulate.FaultDropReply, Times: 1, Effect: new(false)},
	}
	phases := [][]simulate.Fault{losing, e2e.EmailOutage(), nil}
	done, outages := make(chan struct{}), 0
	var flapper sync.WaitGroup
	flapper.Go(func() {
		for ; ; outages++ {
			for _, faults := range phases {
				p.primary.SetFaults(append(faults, baselineProviderFaults()...))
				mean := e2e.ByScale(proveProbe, 3*proveProbe)
				select {
				case <-done:
					return
				case <-time.After(mean/2 + rand.N(mean)):
				}
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		flapper.Wait()
		p.primary.SetFaults(nil)
		p.faults[primaryDown] = outages
	})
}

// checkFailover checks that both accounts carried traffic.
func (p *proof) checkFailover(v *verdict) {
	// A full run must fail over and return during the faults too, not only in failOverAndBack.
	least := 1
	if p.notifications >= 10_000 {
		least = 20
		if n := e2e.CountEffects(p.primary.Effects()[p.emailsBeforeFaults:]); n < least {
			p.t.Errorf("the primary sent %d emails during the faults, want at least %d", n, least)
		}
	}
	for order, totals := range v.totals {
		if totals.byBackup < least {
			p.t.Errorf("the backup sent %d %s emails, want at least %d", totals.byBackup, order, least)
		}
	}
}
