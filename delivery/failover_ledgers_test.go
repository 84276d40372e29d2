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
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		p, random := newProviderPair(), rand.New(rand.NewPCG(*featuresSeed, 0))
		quickProbes := withEmailAccount("main", func(a *delivery.Account) { a.Breaker.Probe = 50 * time.Millisecond })
		nodes := []*world{p.startOn(t, l, sole, quickRetries, quickProbes)}
		if !sole {
			nodes = append(nodes, p.startOn(t, l, sole, quickRetries, quickProbes))
		}
		ids := map[string]notifier.ID{}
		for i := range 150 {
			node := nodes[random.IntN(len(nodes))]
			if i%10 == 0 {
				p.main.set([]behavior{working, unreachable, erroring, losingReply}[random.IntN(4)])
				node.engine.ForceFailover(notifier.ChannelEmail, "main", random.IntN(5) == 0)
			}
			ids[numberedKey(i)] = node.accept(pairMessage([]string{"claim_first", "send_first", "direct"}[i%3], numberedKey(i))).ID
			time.Sleep(4 * time.Millisecond)
		}
		p.main.set(unreachable) // the backup must finish on its own
		for key, id := range ids {
			waitUntil(t, key+" ends", func() bool {
				state := nodes[0].timeline(id)
				return !strings.HasPrefix(state, "pending") && !strings.HasPrefix(state, "sending")
			})
		}
		for _, node := range nodes {
			node.stop()
		}
		for key, id := range ids {
			n, err := l.Notification(t.Context(), "default", id)
			if err != nil {
				t.Fatal(err)
			}
			checkAgainstLog(t, n, slices.DeleteFunc(p.requests(), func(r pairRequest) bool { return r.key != key }))
		}
		for _, problem := range l.Check(t.Context()) {
			t.Errorf("ledger invariant: %s", problem)
		}
	})
}

func checkAgainstLog(t *testing.T, n *notifier.Notification, requests []pairRequest) {
	t.Helper()
	var logged, shown []string
	arrived := 0
	for _, r := range requests {
		if logged = append(logged, r.account); r.arrived {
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
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		p, ctx := newProviderPair(), t.Context()
		noError := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		w := p.startOn(t, l, sole, quickRetries)
		pause := w.pause(notifier.Pause{Channel: notifier.ChannelEmail})
		ids := map[string]notifier.ID{}
		for _, typ := range []string{"claim_first", "send_first", "claim_first_lookup", "send_first_lookup"} {
			ids[typ] = w.accept(pairMessage(typ, typ)).ID
		}
		w.stop()
		dead := ledger.Owner("dead").Via("backup")
		leased, err := l.Lease(ctx, notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}, 10, dead)
		noError(nil, err)
		for _, d := range leased {
			noError(l.Permit(ctx, dead, []ledger.Permit{{LeaseID: d.LeaseID(), For: time.Minute}}))
			p.log = append(p.log, pairRequest{d.Key, "backup", true})
		}

		var log bytes.Buffer
		w = p.startOn(t, l, true, quickRetries, func(c *delivery.Config, _ map[string]string) { // a sole owner sweeps all leases
			delivery.LookSoon(c)
			c.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		for _, typ := range []string{"claim_first", "send_first"} {
			w.postReceipt("email.backup", newReceipt(notifier.DeliveryID{Notification: ids[typ]}, notifier.StateDelivered, ""))
		}
		noError(w.engine.Resume(pause.ID, "ann", ""))
		for typ, want := range map[string]string{
			"claim_first": "delivered: unknown@backup", "claim_first_lookup": "sent: unknown@backup sent@backup",
			"send_first": "delivered: unknown@backup", "send_first_lookup": "sent: unknown@backup sent@backup",
		} {
			waitUntil(t, typ+" is "+want, func() bool { return w.timeline(ids[typ]) == want })
		}
		if got := p.requests(); len(got) != len(ids) {
			t.Errorf("got %v, want only the requests of the dead node", got)
		}
		w.stop()
		if want := "reason=worker_lost type=claim_first tenant=default channel=email account=backup"; !strings.Contains(log.String(), want) {
			t.Errorf("got the log %s, want %q", &log, want)
		}
	})
}

func TestFailover_Receipts(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		w := newProviderPair().startOn(t, l, sole)
		send := func(key, want string) notifier.ID {
			id := w.accept(pairMessage("claim_first", key)).ID
			waitUntil(t, want, func() bool { return w.timeline(id) == want })
			return id
		}
		own := send("own", "sent: sent@main")
		w.engine.ForceFailover(notifier.ChannelEmail, "main", true)
		borrowed := send("borrowed", "sent: sent@backup")
		w.postReceipt("email.backup", newReceipt(notifier.DeliveryID{Notification: own}, notifier.StateDelivered, ""))
		for _, address := range []string{"own@example.com", "borrowed@example.com"} {
			w.postReceipt("email.backup", notifier.Receipt{Address: address, ProviderID: "m-1", State: notifier.StateDelivered})
		}
		w.wantTimeline(own, "sent: sent@main")
		w.wantTimeline(borrowed, "delivered: sent@backup")
	})
}
