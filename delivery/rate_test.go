package delivery_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// Two engines that share Redis both send, and together stay within the account's rate limit.
func TestRate_TwoEnginesTogether(t *testing.T) {
	t.Parallel()
	const (
		perSecond = 100
		backlog   = 40 // waiting deliveries per engine
		each      = 60 // calls that each engine must make while the other has a backlog
	)
	client, err := redisscript.Open(servertest.SharedRedis(t).AsNode(t, deliverytest.RepoPath(t, "deploy/redis.conf")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	calls := make(chan int, 2*backlog)
	var ws []*deliverytest.World
	for i := range 2 {
		w := deliverytest.NewWorld(t, deliverytest.WithLimits(func(a *delivery.Account) { a.MaxPerSecond = perSecond }),
			func(c *delivery.Config, _ map[string]string) {
				c.Rates = rates.NewRedis(redisscript.NewRunner(client), t.Name())
			})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			calls <- i
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		ws = append(ws, w)
	}
	began := time.Now()
	var ids [2][]notifier.ID
	addDelivery := func(i int) {
		ids[i] = append(ids[i], ws[i].Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(len(ids[i])))).ID)
	}
	for range backlog {
		addDelivery(0)
		addDelivery(1)
	}
	// Each call is replaced with a new delivery, so an engine that starved the other would do so forever.
	var made [2]int
	for hang := time.After(testkit.Timeout); min(made[0], made[1]) < each; {
		select {
		case i := <-calls:
			made[i]++
			addDelivery(i)
		case <-hang:
			t.Fatalf("the engines made %v calls, want %d each", made, each)
		}
	}
	for range 2 * backlog {
		<-calls
	}
	took := time.Since(began)
	total := len(ids[0]) + len(ids[1])
	const bulkRate = perSecond * 3 / 4 // a quarter of the rate is reserved for high priority
	if least := time.Second * time.Duration(total-bulkRate) / bulkRate; took < least {
		t.Errorf("%d calls took %v, want %v or more", total, took, least)
	}
	for i := range ws {
		for _, id := range ids[i] {
			if d := ws[i].WaitEnded(id); d.State != notifier.StateSent || len(d.Attempts) != 1 {
				t.Errorf("%s ended %s after %d attempts, want sent after one", d.ID, d.State, len(d.Attempts))
			}
		}
	}
	t.Logf("%d calls in %v, of which %v with both backlogs", total, took, made)
}

// An embedding program cannot name a store for rate limits, so the engine has its own.
func TestRate_WithoutAStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const messages = 5
		w := deliverytest.NewWorld(t, withRate(1, nil))
		began := time.Now()
		var ids []notifier.ID
		for i := range messages {
			ids = append(ids, w.Accept(deliverytest.NewRequest("nudge", deliverytest.NumberedKey(i))).ID)
		}
		for _, id := range ids {
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("%s ended as %s, want sent", id, d.State)
			}
		}
		if took := time.Since(began); took < (messages-1)*time.Second {
			t.Errorf("%d messages at one per second took %v of virtual time", messages, took)
		}
	})
}

func withRate(perSecond float64, store delivery.Rates) deliverytest.Option {
	return func(c *delivery.Config, policies map[string]string) {
		deliverytest.WithLimits(func(a *delivery.Account) { a.MaxPerSecond = perSecond })(c, policies)
		c.Rates = store
	}
}

// Capped deliveries neither spend the tokens of the account that makes the calls, nor save them up for a burst.
func TestRate_CappedDeliveriesSpendNoTokens(t *testing.T) {
	t.Parallel()
	const capped = "\nexpires_after: 1h\nchannels: [email]\ndata: {n: {required: true}}\ncaps: [{name: one, limit: 1, window: 1h}]\n"
	for _, order := range []string{"claim_first", "send_first"} {
		for _, name := range []string{"main", "backup"} {
			opts := []deliverytest.Option{deliverytest.WithPolicy("capped", "order: "+order+capped),
				deliverytest.WithEmailAccount(name, func(a *delivery.Account) { a.MaxPerSecond = 1 })}
			if name == "backup" {
				opts = append(opts, deliverytest.Forced)
			}
			deliverytest.RunPair(t, order+" through "+name, func(p *deliverytest.ProviderPair) {
				for i := range 33 {
					req := deliverytest.PairMessage("capped", deliverytest.NumberedKey(i))
					if i >= 30 {
						req.Recipient = req.Key
					}
					p.Accept(req)
				}
				for second := 1; second <= 4; second++ {
					p.Sleep(time.Second)
					if got := p.Requests(); len(got) != second {
						p.T.Fatalf("after %d s: got the requests %v, want one per second", second, got)
					}
				}
			}, opts...)
		}
	}
}

// An attempt that gets no token, because another node has taken it, leaves no trace.
func TestRate_WaitEndsWithoutToken(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		for _, cause := range []string{"timeout", "shutdown"} {
			t.Run(order+" "+cause, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := deliverytest.NewFlakyStore()
					policy := deliverytest.WithPolicy("alert", strings.Replace(deliverytest.CappedAlert, "send_first", order, 1))
					limit := withRate(0.05, rates.NewMemory())
					deliverytest.NewWorld(t, limit).WantSent("nudge", "takes-the-token")
					w := deliverytest.NewWorld(t, policy, limit, s.InstallInto)
					id := w.Accept(deliverytest.NewRequest("alert", "a")).ID
					time.Sleep(time.Second)
					if cause == "shutdown" {
						start := time.Now()
						w.Stop()
						if waited := time.Since(start); waited > time.Second {
							t.Errorf("the shutdown waited %v of fake time for a token", waited)
						}
					} else {
						time.Sleep(5 * time.Second)
						if d := w.ReadStored(id); d.State != notifier.StatePending || len(d.Attempts) != 0 {
							t.Errorf("got %s with the attempts %+v, want pending with none", d.State, d.Attempts)
						}
					}
					sharedCaps := func(c *delivery.Config, _ map[string]string) { c.Caps = &s.Caps }
					deliverytest.NewWorld(t, policy, sharedCaps).WantSent("alert", "needs-the-refund")
				})
			})
		}
	}
}
