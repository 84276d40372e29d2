package operators

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/evidence"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// The tenants of TestBulkActions_Random.
const (
	bulkTenant   = "bulk"
	singleTenant = "single"
)

var twinTenants = []string{bulkTenant, singleTenant}

// twins holds two tenants with the same notifications.
//
// The engine runs only inside runEngine, and is stopped while the test acts or compares. The ledger's clock skips whole
// hours, and no deadline is within minutes of a whole hour. The speed of the machine therefore changes no result.
type twins struct {
	*deliverytest.World
	rand    *rand.Rand
	store   deliverytest.CheckedLedger
	sender  *twinProvider
	skipped atomic.Int64 // time.Duration
	// ids holds each tenant's notifications, in the same order.
	ids map[string][]notifier.ID
	// fanoutKeys maps the members of fan-outs to the fan-out's idempotency key.
	fanoutKeys  map[notifier.ID]string
	activePause notifier.Pause
	// idleAt holds times at which both tenants were in the same state.
	idleAt []time.Time
}

func newTwins(t *testing.T, seed uint64, open twinLedgerOpener) *twins {
	w := &twins{
		World:      &deliverytest.World{T: t},
		rand:       rand.New(rand.NewPCG(seed, 0)),
		sender:     &twinProvider{seeds: map[string]uint64{}, requests: map[notifier.DeliveryID]int{}},
		ids:        map[string][]notifier.ID{},
		fanoutKeys: map[notifier.ID]string{},
	}
	w.store = open(t, w.now)
	return w
}

// now is the ledger's clock.
func (w *twins) now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

func (w *twins) require(err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

// runEngine starts an engine, runs the steps, and stops the engine once it is idle. The stopped engine still serves
// queries and actions.
func (w *twins) runEngine(steps ...func()) {
	_, sole := w.store.(twinSQLite)
	engine, _, stop := deliverytest.StartEngine(w.T, w.store, sole, w.sender.configure)
	defer stop()
	w.Engine = engine
	for _, step := range steps {
		step()
	}
	for _, tenant := range twinTenants {
		for _, id := range w.ids[tenant] {
			deliverytest.WaitUntil(w.T, id.String()+" is idle", func() bool { return w.isIdle(tenant, id) })
		}
	}
}

// isIdle reports whether only an action, a resume or skipped time can change a notification.
func (w *twins) isIdle(tenant string, id notifier.ID) bool {
	ctx := w.T.Context()
	before, err := w.store.Notification(ctx, tenant, id)
	w.require(err)
	switch {
	case slices.ContainsFunc(before.Deliveries, w.isBusy):
		return false
	case before.State != notifier.StatePending, before.Deliveries[0].Hop == 0:
		return true
	}
	// Check the route as a receipt would, without waiting for the sweep.
	advanced := w.Engine.Receiver.(*evidence.Receipts).Advance(ctx, id)
	after, err := w.store.Notification(ctx, tenant, id)
	w.require(err)
	return advanced && deliverytest.DescribeStates(after) == deliverytest.DescribeStates(before)
}

// isBusy reports whether a worker has leased a stored delivery, or is about to.
func (w *twins) isBusy(d notifier.DeliveryState) bool {
	if d.State.Finished() {
		return false
	}
	switch d.Reason {
	case notifier.ReasonDue: // a paused channel's deliveries are never leased
		return d.Channel != w.activePause.Channel
	case notifier.ReasonPaused: // a resume can take seconds to make a delivery due
		return w.activePause.ID == ""
	case notifier.ReasonScheduled, notifier.ReasonNextChannel, notifier.ReasonBackoff:
		return false
	default:
		return true
	}
}

// notifications returns a tenant's timelines as the API shows them, oldest first.
func (w *twins) notifications(tenant string) (all []*notifier.Notification) {
	for _, id := range w.ids[tenant] {
		n, err := w.Engine.Notification(w.T.Context(), tenant, id)
		w.require(err)
		all = append(all, n)
	}
	return all
}

func (w *twins) addressOf(id notifier.DeliveryID) string {
	d, _, err := w.store.Delivery(w.T.Context(), id)
	w.require(err)
	return d.Address.Value
}

// describe returns the timeline and the provider requests of each notification, without IDs and times.
func (w *twins) describe(notifications []*notifier.Notification) (all []string) {
	for _, n := range notifications {
		var text strings.Builder
		fmt.Fprint(&text, n.Type, " to ", n.Recipient)
		for i, d := range n.Deliveries {
			fmt.Fprintf(&text, "\n  %d: %s %s %s, %d requests", i, d.Channel, d.State, d.Reason, w.sender.requests[d.ID])
			if reach.IsRedrive(&d) {
				fmt.Fprint(&text, ", redrive of ", d.RedriveOf.Ordinal)
			}
			for _, act := range d.Acts {
				fmt.Fprintf(&text, ", %s by %s", act.Act, act.By)
			}
		}
		all = append(all, text.String())
	}
	return all
}

// twinProvider fails most requests, in the same way for both tenants.
type twinProvider struct {
	deliverytest.ReceiptProvider
	// mu guards the maps while the engine runs.
	mu sync.Mutex
	// seeds determines the results for each idempotency key.
	seeds    map[string]uint64
	requests map[notifier.DeliveryID]int
}

func (p *twinProvider) configure(c *delivery.Config, policies map[string]string) {
	const (
		common      = "\nexpires_after: 72h\ndata: {n: {required: true}}\n"
		noRetries   = "retry: {max_attempts: 1, max_unknown: 1}\n"
		lateRetries = "retry: {initial: 48h, max: 48h, max_unknown: 1}\n"
		route       = "route: first\nchannels: [{channel: apns, give_up_after: 30m}, {channel: fcm, give_up_after: 30m}, email]\n"
	)
	clear(policies)
	for _, order := range []string{"send_first", "claim_first"} {
		policies[order] = "order: " + order + common + noRetries + "channels: [apns, fcm, email]\n"
		policies[order+"_route"] = "order: " + order + common + noRetries + route
	}
	policies[twinWebhookType] = "order: send_first" + common + lateRetries + "channels: [email, webhook]\n"
	for channel, account := range map[notifier.Channel]string{
		notifier.ChannelAPNs:    "push",
		notifier.ChannelFCM:     "push",
		notifier.ChannelEmail:   "main",
		notifier.ChannelWebhook: "main",
	} {
		c.Kinds[channel] = deliverytest.FakeKind{Name: channel}
		c.Accounts[channel] = map[string]delivery.Account{account: {Channel: p}}
	}
}

func (p *twinProvider) setSeed(key string, seed uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seeds[key] = seed
}

func (p *twinProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	d := c.Delivery
	p.requests[d.ID]++
	attempt := uint64(p.requests[d.ID])
	transient := channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true}
	if d.Lane.Channel == notifier.ChannelWebhook && attempt == 1 {
		return transient
	}
	return oneOf(rand.New(rand.NewPCG(p.seeds[d.Key]+attempt, uint64(d.ID.Ordinal))),
		deliverytest.LostReply,
		deliverytest.LostReply,
		transient,
		deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonBadContent),
		channels.Result{Outcome: notifier.OutcomeSent, ProviderID: "m-1"})
}
