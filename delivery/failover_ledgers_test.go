package delivery_test

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func quickRetries(_ *delivery.Config, policies map[string]string) {
	for name, body := range policies {
		policies[name] = strings.Replace(body, "initial: 20s, factor: 1, max: 20s, max_unknown: 2", "initial: 5ms, factor: 1, max: 5ms, max_attempts: 50, max_unknown: 40", 1)
	}
}

// The primary changes its behavior at random, and nodes disagree about its breaker. The providers' log must show both
// guarantees, and the timelines must name the account of every request.
func TestFailover_FlappingPrimary(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		p, random := deliverytest.NewProviderPair(), rand.New(rand.NewPCG(*deliverytest.FeaturesSeed, 0))
		quickProbes := deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.Breaker.Probe = 50 * time.Millisecond })
		nodes := []*deliverytest.World{p.StartOn(t, l, sole, quickRetries, quickProbes)}
		if !sole {
			nodes = append(nodes, p.StartOn(t, l, sole, quickRetries, quickProbes))
		}
		ids := map[string]notifier.ID{}
		for i := range 150 {
			node := nodes[random.IntN(len(nodes))]
			if i%10 == 0 {
				p.Main.Set([]deliverytest.Behavior{deliverytest.Working, deliverytest.Unreachable,
					deliverytest.Erroring, deliverytest.LosingReply}[random.IntN(4)])
				node.Engine.ForceFailover(notifier.ChannelEmail, "main", random.IntN(5) == 0)
			}
			ids[deliverytest.NumberedKey(i)] = node.Accept(deliverytest.PairMessage([]string{"claim_first", "send_first", "direct"}[i%3],
				deliverytest.NumberedKey(i))).ID
			time.Sleep(4 * time.Millisecond)
		}
		p.Main.Set(deliverytest.Unreachable) // the backup must finish on its own
		for key, id := range ids {
			deliverytest.WaitUntil(t, key+" ends", func() bool {
				state := nodes[0].Timeline(id)
				return !strings.HasPrefix(state, "pending") && !strings.HasPrefix(state, "sending")
			})
		}
		for _, node := range nodes {
			node.Stop()
		}
		for key, id := range ids {
			n, err := l.Notification(t.Context(), "default", id)
			if err != nil {
				t.Fatal(err)
			}
			checkAgainstLog(t, n, slices.DeleteFunc(p.Requests(), func(r deliverytest.PairRequest) bool { return r.Key != key }))
		}
		for _, problem := range l.Check(t.Context()) {
			t.Errorf("ledger invariant: %s", problem)
		}
	})
}

func checkAgainstLog(t *testing.T, n *notifier.Notification, requests []deliverytest.PairRequest) {
	t.Helper()
	var logged, shown []string
	arrived := 0
	for _, r := range requests {
		if logged = append(logged, r.Account); r.Arrived {
			arrived++
		}
	}
	d := n.Deliveries[0]
	for _, a := range d.Attempts {
		if a.Outcome != "not_sent" || a.Reason == notifier.ReasonUnreachable {
			shown = append(shown, a.Account)
		}
	}
	switch {
	case !slices.Equal(logged, shown):
		t.Errorf("%s: the providers logged requests through %v, but the timeline shows %v", n.Key, logged, shown)
	case n.Order == notifier.OrderClaimFirst && (arrived > 1 || arrived == 0 && d.State != notifier.StateUnknown), arrived > d.PossibleEffects,
		n.Order == notifier.OrderSendFirst && arrived == 0:
		t.Errorf("%s (%s) ended as %s and arrived %d times: %+v", n.Key, n.Order, d.State, arrived, requests)
	}
}

// A node dies during borrowed calls. Its successor has no failover in progress, yet uses the backup's evidence.
func TestFailover_CrashDuringBorrowedCall(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		p, ctx := deliverytest.NewProviderPair(), t.Context()
		noError := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		w := p.StartOn(t, l, sole, quickRetries)
		pause := w.Pause(notifier.Pause{Channel: notifier.ChannelEmail})
		ids := map[string]notifier.ID{}
		for _, typ := range []string{"claim_first", "send_first", "claim_first_lookup", "send_first_lookup"} {
			ids[typ] = w.Accept(deliverytest.PairMessage(typ, typ)).ID
		}
		w.Stop()
		dead := ledger.Owner("dead").Via("backup")
		leased, err := l.Lease(ctx, notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}, 10, dead)
		noError(nil, err)
		for _, d := range leased {
			noError(l.Permit(ctx, dead, []ledger.Permit{{LeaseID: d.LeaseID(), For: time.Minute}}))
			p.Log = append(p.Log, deliverytest.PairRequest{Key: d.Key, Account: "backup", Arrived: true})
		}

		var log bytes.Buffer
		w = p.StartOn(t, l, true, quickRetries, func(c *delivery.Config, _ map[string]string) { // a sole owner sweeps all leases
			delivery.LookSoon(c)
			c.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		for _, typ := range []string{"claim_first", "send_first"} {
			w.PostReceipt("email.backup", deliverytest.NewReceipt(notifier.DeliveryID{Notification: ids[typ]}, notifier.StateDelivered, ""))
		}
		noError(w.Engine.Resume(pause.ID, "ann", ""))
		for typ, want := range map[string]string{
			"claim_first": "delivered: unknown@backup", "claim_first_lookup": "sent: unknown@backup sent@backup",
			"send_first": "delivered: unknown@backup", "send_first_lookup": "sent: unknown@backup sent@backup",
		} {
			deliverytest.WaitUntil(t, typ+" is "+want, func() bool { return w.Timeline(ids[typ]) == want })
		}
		if got := p.Requests(); len(got) != len(ids) {
			t.Errorf("got %v, want only the requests of the dead node", got)
		}
		w.Stop()
		if want := "reason=worker_lost type=claim_first tenant=default channel=email account=backup"; !strings.Contains(log.String(), want) {
			t.Errorf("got the log %s, want %q", &log, want)
		}
	})
}

func TestFailover_Receipts(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		w := deliverytest.NewProviderPair().StartOn(t, l, sole)
		send := func(key, want string) notifier.ID {
			id := w.Accept(deliverytest.PairMessage("claim_first", key)).ID
			deliverytest.WaitUntil(t, want, func() bool { return w.Timeline(id) == want })
			return id
		}
		own := send("own", "sent: sent@main")
		w.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
		borrowed := send("borrowed", "sent: sent@backup")
		w.PostReceipt("email.backup", deliverytest.NewReceipt(notifier.DeliveryID{Notification: own}, notifier.StateDelivered, ""))
		for _, address := range []string{"own@example.com", "borrowed@example.com"} {
			w.PostReceipt("email.backup", notifier.Receipt{Address: address, ProviderID: "m-1", State: notifier.StateDelivered})
		}
		w.WantTimeline(own, "sent: sent@main")
		w.WantTimeline(borrowed, "delivered: sent@backup")
	})
}
