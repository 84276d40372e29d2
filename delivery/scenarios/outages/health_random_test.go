package outages

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// traffic is a series of messages, each to another recipient.
type traffic struct {
	name     string
	messages int
	interval time.Duration
}

// outage is a primary and an optional backup under traffic, in virtual time.
type outage struct {
	*deliverytest.World
	traffic
	main, backup *replayingProvider
	// keys lists the idempotency keys of the accepted messages. Each begins with the message's order.
	keys []string
}

func startOutage(t *testing.T, load traffic, main, backup *replayingProvider, opts ...deliverytest.Option) *outage {
	install := func(c *delivery.Config, policies map[string]string) {
		accounts := map[string]delivery.Account{"main": {Channel: main, Breaker: delivery.Breaker{After: 5, Probe: deliverytest.OutageProbe}}}
		if backup != nil {
			accounts["main"] = delivery.Account{Channel: main, Breaker: delivery.Breaker{After: 1, Probe: deliverytest.OutageProbe},
				Failover: channels.FailoverConfig{To: "backup"}}
			accounts["backup"] = delivery.Account{Channel: backup, Breaker: delivery.Breaker{After: 5, Probe: deliverytest.OutageProbe}}
		}
		c.Kinds[notifier.ChannelEmail], c.Accounts[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}, accounts
		for _, order := range []string{"claim_first", "send_first"} {
			policies[order] = "order: " + order + "\nexpires_after: 1h\ndata: {n: {required: true}}\nchannels: [{channel: email}]\n"
		}
	}
	return &outage{World: deliverytest.NewWorld(t, append([]deliverytest.Option{install}, opts...)...), traffic: load, main: main, backup: backup}
}

// retryBeforeProbe lets a delivery use all its attempts within one probe interval.
func retryBeforeProbe(_ *delivery.Config, policies map[string]string) {
	policies["send_first"] += "retry: {initial: 100ms, factor: 1}\n"
}

// run sends the traffic, with the orders in turn. It calls observe after each message.
func (o *outage) run(observe func(), orders ...string) {
	for i := range o.messages {
		order := orders[i%len(orders)]
		o.keys = append(o.keys, order+deliverytest.NumberedKey(i))
		o.Accept(deliverytest.PairMessage(order, o.keys[i]))
		time.Sleep(o.interval)
		synctest.Wait()
		observe()
	}
}

func (o *outage) degraded() bool {
	parts, err := o.Engine.Ready(o.T.Context())
	if err != nil {
		o.T.Fatal(err)
	}
	return slices.Contains(parts, "account:email.main")
}

// wantDegradedIfFailing requires a degraded primary if its log has only failures, to several recipients, and began 30
// seconds ago.
func (o *outage) wantDegradedIfFailing() {
	log, recipients := o.main.requests(), map[string]bool{}
	for _, r := range log {
		recipients[r.key] = true
	}
	if len(recipients) >= 3 && time.Since(log[0].at) >= 30*time.Second && !o.degraded() {
		for _, r := range log {
			o.T.Logf("after %v, %s got %q", r.at.Sub(log[0].at), r.key, r.name)
		}
		o.T.Fatalf("the account is not degraded after %v and %d failures, the last with %q", time.Since(log[0].at), len(log), log[len(log)-1].name)
	}
}

// lost waits until every message has ended, and returns those of an order that no provider has delivered.
// It fails the test for a claim_first duplicate.
func (o *outage) lost(order string) (keys []string) {
	for range 20 {
		time.Sleep(15 * time.Second)
		backlog, err := o.Ledger.Backlog(o.T.Context())
		if err != nil {
			o.T.Fatal(err)
		}
		if !slices.ContainsFunc(backlog, func(b ledger.Backlog) bool { return b.Count > 0 && !b.State.Finished() }) {
			break
		}
	}
	arrived := map[string]int{}
	for _, r := range slices.Concat(o.main.requests(), o.backup.requests()) {
		if r.Arrives {
			arrived[r.key]++
		}
	}
	for _, key := range o.keys {
		if strings.HasPrefix(key, "claim_first") && arrived[key] > 1 {
			o.T.Errorf("%s arrived %d times", key, arrived[key])
		}
		if strings.HasPrefix(key, order) && arrived[key] == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

// lostAtOnset counts the primary's requests that were in flight with its first unknown outcome.
func (o *outage) lostAtOnset() (n int) {
	log := o.main.requests()
	first := slices.IndexFunc(log, func(r loggedRequest) bool { return r.Outcome == notifier.OutcomeUnknown })
	for _, r := range log[max(first, 0):] {
		if first >= 0 && (r.at.Equal(log[first].at) || log[first].hangs && r.at.Sub(log[first].at) <= deliverytest.FakeKind{}.SendTimeout()) {
			n++
		}
	}
	return n
}

// Health and failover must hold for any response at any stage, whether or not a table lists it. Everything is judged
// from the providers' logs.
func TestHealth_Random(t *testing.T) {
	if *deliverytest.HealthRounds == 1 { // "make seeds" sets more rounds
		deliverytest.RequireThoroughOrRace(t)
	}
	t.Parallel()
	all := recordResponses(t)
	where := func(keep func(reaction) bool) []reaction {
		return slices.DeleteFunc(slices.Clone(all), func(r reaction) bool { return !keep(r) })
	}
	failures := where(func(r reaction) bool { return !r.conclusive() && !r.routine })
	// Each round has one kind of failure, so that no seed misses a kind.
	kinds := [][]reaction{
		where(func(r reaction) bool { return r.Reason == notifier.ReasonThrottled && !r.routine && !r.AccountWide }),
		where(func(r reaction) bool { return r.Outcome == notifier.OutcomeUnknown && !r.Arrives }),
		failures,
	}
	for round := range *deliverytest.HealthRounds {
		for _, load := range []traffic{{"heavy", 100, 400 * time.Millisecond}, {"sparse", 24, deliverytest.OutageProbe + time.Second}} {
			scenario := func(name string, test func(t *testing.T, from func([]reaction) *replayingProvider)) {
				t.Run(fmt.Sprint(name, "/", load.name, "/", round), func(t *testing.T) {
					t.Parallel()
					stream := uint64(round)
					synctest.Test(t, func(t *testing.T) {
						test(t, func(list []reaction) *replayingProvider {
							stream += 1000
							random := rand.New(rand.NewPCG(*deliverytest.HealthSeed, stream))
							return &replayingProvider{script: func(string) reaction { return list[random.IntN(len(list))] }}
						})
					})
				})
			}
			kind := kinds[round%len(kinds)]

			scenario("a failing account is degraded", func(t *testing.T, from func([]reaction) *replayingProvider) {
				o := startOutage(t, load, from(kind), nil)
				o.run(o.wantDegradedIfFailing, "send_first", "claim_first")
				if !o.degraded() {
					t.Error("the account is not degraded at the end")
				}
			})
			scenario("greylisting and one bad mailbox are healthy", func(t *testing.T, from func([]reaction) *replayingProvider) {
				main := from(where(func(r reaction) bool { return r.routine }))
				greylist := main.script
				main.script = func(key string) reaction {
					if key == "send_first"+deliverytest.NumberedKey(0) {
						return where(func(r reaction) bool { return strings.HasPrefix(r.name, "reply rcpt 45") })[round%4]
					}
					return greylist(key)
				}
				o := startOutage(t, traffic{messages: 12, interval: 6 * load.interval}, main, always(accepted))
				o.run(func() {
					if o.degraded() || len(o.backup.requests()) > 0 {
						t.Fatalf("got %q and %d requests to the backup", o.Engine.Faults(), len(o.backup.requests()))
					}
				}, "send_first", "claim_first")
			})
			scenario("a healthy backup limits the loss", func(t *testing.T, from func([]reaction) *replayingProvider) {
				o := startOutage(t, load, from(kind), always(accepted))
				o.run(o.wantDegradedIfFailing, "claim_first")
				n := float64(o.messages)
				if lost, limit := o.lost("claim_first"), math.Log2(n)+n/1024+2+float64(o.lostAtOnset()); float64(len(lost)) > limit {
					t.Errorf("lost %d of %d messages, want at most %.1f", len(lost), o.messages, limit)
				}
			})
			scenario("a faulty backup loses no send_first message", func(t *testing.T, from func([]reaction) *replayingProvider) {
				main := from(where(func(r reaction) bool {
					return r.Outcome == notifier.OutcomeUnknown && !r.Arrives || r.Reason == notifier.ReasonUnreachable
				}))
				failOnce := main.script
				main.script = func(key string) reaction {
					if len(main.log) == 0 {
						return failOnce(key)
					}
					return accepted
				}
				backups := [][]reaction{
					where(func(r reaction) bool { return r.Outcome == notifier.OutcomeRejected }),
					kinds[1],
					append(where(func(r reaction) bool { return r.Outcome != notifier.OutcomeInvalidAddress }), accepted),
					append(slices.Repeat([]reaction{accepted}, len(kinds[1])), kinds[1]...),
				}
				o := startOutage(t, traffic{messages: load.messages / 4, interval: load.interval}, main, from(backups[round%len(backups)]), retryBeforeProbe)
				o.run(func() {}, "send_first", "send_first", "claim_first")
				if lost := o.lost("send_first"); len(lost) > 0 {
					t.Errorf("lost %v", lost)
				}
			})
		}
	}
}
