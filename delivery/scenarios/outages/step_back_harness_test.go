package outages

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/rates"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// fleet is several engines on one ledger, in virtual time. Each has its own connection to the email provider.
type fleet struct {
	t      *testing.T
	ledger *sqlite.Ledger
	rates  *rates.Memory
	// samples counts the queries for other nodes' sends, and advances the routes that were loaded.
	samples, advances atomic.Int64
	samplesFail       atomic.Bool

	mu sync.Mutex
	// arrivals is the providers' log.
	arrivals []fleetArrival
}

type fleetArrival struct {
	key, account string
	node         *fleetNode
	at           time.Time
}

type fleetNode struct {
	*deliverytest.World
	// fault, if set, is the result of every call to email.main, and calls counts those calls.
	fault atomic.Pointer[channels.Result]
	calls atomic.Int64
}

// unsampledLedger is not a store.Shared, so its node never steps back.
type unsampledLedger struct {
	*sqlite.Ledger
	fleet *fleet
}

func (l unsampledLedger) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	l.fleet.advances.Add(int64(len(ids)))
	return l.Ledger.AdvanceRoutes(ctx, ids, o)
}

// sampledLedger reports the sends in the providers' log.
type sampledLedger struct {
	enginetest.Shared
	fleet *fleet
	self  *fleetNode
}

func (l sampledLedger) SentByOthers(context.Context, ledger.Owner, []string, time.Time, bool) (sent, withRedis map[string]time.Time, err error) {
	l.fleet.samples.Add(1)
	if l.fleet.samplesFail.Load() {
		return nil, nil, errors.New("statement timeout")
	}
	sent = map[string]time.Time{}
	for _, a := range l.fleet.findArrivals("", "") {
		if a.node != l.self {
			sent[a.account] = a.at
		}
	}
	return sent, sent, nil // all policies are claim_first
}

type fleetProvider struct {
	fleet   *fleet
	node    *fleetNode
	account string
}

func (p fleetProvider) Close() error { return nil }

func (p fleetProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if p.account == "email.main" {
		p.node.calls.Add(1)
		if fault := p.node.fault.Load(); fault != nil {
			return *fault
		}
	}
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	p.fleet.mu.Lock()
	defer p.fleet.mu.Unlock()
	p.fleet.arrivals = append(p.fleet.arrivals, fleetArrival{c.Delivery.Key, p.account, p.node, time.Now()})
	return deliverytest.Working.Result
}

func runFleet(t *testing.T, test func(*fleet)) {
	synctest.Test(t, func(t *testing.T) {
		l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		test(&fleet{t: t, ledger: l, rates: rates.NewMemory()})
	})
}

const fleetGiveUpAfter = 10 * time.Second

// addNode starts an engine with the default breaker. The email account sends two messages a second.
func (f *fleet) addNode(fault *channels.Result, opts ...deliverytest.Option) *fleetNode {
	n := &fleetNode{World: &deliverytest.World{T: f.t}}
	n.fault.Store(fault)
	install := func(c *delivery.Config, policies map[string]string) {
		c.Rates = f.rates
		c.Kinds[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}
		c.Kinds[notifier.ChannelSMS] = deliverytest.FakeKind{Name: notifier.ChannelSMS}
		c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{
			"main": {Channel: fleetProvider{f, n, "email.main"}, MaxPerSecond: 2, Breaker: delivery.Breaker{After: 5, Probe: 10 * time.Second}},
		}
		c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"main": {Channel: fleetProvider{f, n, "sms.main"}}}
		const common = "order: claim_first\nexpires_after: 1h\ndata: {n: {required: true}}\n"
		policies["code"] = common + "priority: high\nchannels: [email]\n"
		policies["offer"] = common + "priority: bulk\nroute: first\nchannels: [{channel: email, give_up_after: " + fleetGiveUpAfter.String() + "}, sms]\n"
	}
	l := sampledLedger{enginetest.Shared{Database: unsampledLedger{f.ledger, f}}, f, n}
	n.Engine, _, n.Stop = deliverytest.StartEngine(f.t, l, false, append([]deliverytest.Option{install}, opts...)...)
	f.t.Cleanup(n.Stop)
	return n
}

func withoutSamples(c *delivery.Config, _ map[string]string) {
	c.Ledger = enginestore.NewHandle(c.Ledger.Database().(sampledLedger).Database)
}

func withoutMainAccount(c *delivery.Config, _ map[string]string) {
	c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"other": c.Accounts[notifier.ChannelEmail]["main"]}
}

func withFleetBackup(c *delivery.Config, _ map[string]string) {
	accounts := c.Accounts[notifier.ChannelEmail]
	main := accounts["main"]
	backup := main.Channel.(fleetProvider)
	backup.account = "email.backup"
	main.Failover.To = "backup"
	accounts["main"] = main
	accounts["backup"] = delivery.Account{Channel: backup}
}

// findArrivals returns the messages that an account has sent and whose keys have a prefix. "" selects all accounts.
func (f *fleet) findArrivals(account, prefix string) (found []fleetArrival) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, a := range f.arrivals {
		if (account == "" || a.account == account) && strings.HasPrefix(a.key, prefix) {
			found = append(found, a)
		}
	}
	return found
}

func (n *fleetNode) queueCampaign(size int) {
	for i := range size {
		n.Accept(deliverytest.PairMessage("offer", "offer/"+deliverytest.NumberedKey(i)))
	}
}

// sendCode submits a login code to a node, and returns its arrival, which must be within two seconds.
func (f *fleet) sendCode(n *fleetNode) fleetArrival {
	f.t.Helper()
	key := "code/" + time.Now().Format("150405.000")
	n.Accept(deliverytest.PairMessage("code", key))
	time.Sleep(2 * time.Second)
	found := f.findArrivals("email.main", key)
	if len(found) != 1 {
		f.t.Fatalf("%s arrived %d times, want once", key, len(found))
	}
	return found[0]
}
