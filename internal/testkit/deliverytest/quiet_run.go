package deliverytest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/rates"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
)

// QuietRun plays a QuietOutage in virtual time.
type QuietRun struct {
	QuietOutage
	T      *testing.T
	Ledger *sqlite.Ledger
	Shared Option
	Start  time.Time
	// Leases counts the deliveries that were leased from the queue, and lookups and checks those requests to the provider.
	Leases, Lookups, Checks atomic.Int64

	Mu       sync.Mutex
	Running  []*World
	random   *rand.Rand
	Messages map[string]*QuietMessage
}

// QuietMessage is one message in the provider's log.
type QuietMessage struct {
	Name                  string
	AcceptedAt, ArrivedAt time.Time
	Requests              int
	// Failures is how many of its first requests get a 500, even outside a fault.
	Failures int
}

type leaseCountingLedger struct {
	*sqlite.Ledger
	leases *atomic.Int64
}

func (l leaseCountingLedger) Lease(ctx context.Context, lane notifier.Lane, n int, owner ledger.Owner) ([]ledger.Leased, error) {
	leased, err := l.Ledger.Lease(ctx, lane, n, owner)
	l.leases.Add(int64(len(leased)))
	return leased, err
}

// StartQuietRun starts the nodes of o on one ledger. Call it inside synctest.Test.
func StartQuietRun(t *testing.T, o QuietOutage) *QuietRun {
	l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	r := &QuietRun{QuietOutage: o, T: t, Ledger: l, random: rand.New(rand.NewPCG(o.Seed, 1)), Messages: map[string]*QuietMessage{}}
	r.Nodes = max(1, r.Nodes)
	if r.Policies == nil {
		r.Policies = QuietPolicies(t)
	}
	sharedClaims, sharedCaps, sharedRates := claims.NewMemory(), caps.NewMemory(), rates.NewMemory()
	r.Shared = func(c *delivery.Config, policies map[string]string) {
		c.Ledger = enginestore.NewHandle(leaseCountingLedger{l, &r.Leases})
		c.Claims = sharedClaims
		c.Caps = sharedCaps
		c.Rates = sharedRates
		c.SoleOwner = r.Nodes == 1
		maps.Copy(policies, r.Policies)
	}
	r.Start = time.Now()
	for i := range r.Nodes {
		r.Running = append(r.Running, r.StartNode(!r.LastNodeOnly || i == r.Nodes-1))
	}
	return r
}

// StartNode starts another node. Only a faulty node's requests meet the fault.
func (r *QuietRun) StartNode(faulty bool) *World {
	w := NewWorld(r.T, r.Shared, r.WithAccounts(faulty))
	w.Ledger = &FaultyLedger{Ledger: r.Ledger}
	return w
}

// WithAccounts returns the Option that configures a node's accounts.
func (r *QuietRun) WithAccounts(faulty bool) Option {
	return func(c *delivery.Config, _ map[string]string) {
		provider := QuietProvider{Run: r}
		if faulty {
			provider.Phases = r.Phases
		}
		main := AccountWithDefaults(provider)
		if r.Check != nil {
			main.Channel = checkedProvider{provider}
		}
		main.MaxInFlight = r.MaxInFlight
		main.MaxPerSecond = r.MaxPerSecond
		main.Breaker.Probe = cmp.Or(r.ProbeInterval, main.Breaker.Probe)
		for _, ch := range []notifier.Channel{notifier.ChannelSMS, notifier.ChannelEmail} {
			c.Kinds[ch] = DefaultTimeoutKind{FakeKind{ch}}
			c.Accounts[ch] = map[string]delivery.Account{"main": main}
		}
		if r.HasBackup {
			main.Failover.To = "backup"
			main.Breaker.After = cmp.Or(r.BreakerAfter, 1)
			c.Accounts[notifier.ChannelSMS]["main"] = main
			c.Accounts[notifier.ChannelSMS]["backup"] = AccountWithDefaults(QuietProvider{Run: r, Phases: r.BackupPhases})
		}
		c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": AccountWithDefaults(QuietProvider{Run: r})}
	}
}

// Node returns the ith running node.
func (r *QuietRun) Node(i int) *World {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.Running[i]
}

// SleepUntil waits until an offset from the start of the run.
func (r *QuietRun) SleepUntil(offset time.Duration) { time.Sleep(time.Until(r.Start.Add(offset))) }

// Submit accepts a message for a new recipient.
func (r *QuietRun) Submit(name string, edits ...func(*notifier.Request)) notifier.ID {
	return r.SubmitFailing(name, 0, edits...)
}

// SubmitFailing is like submit, for a message whose first requests fail.
func (r *QuietRun) SubmitFailing(name string, failures int, edits ...func(*notifier.Request)) notifier.ID {
	r.Mu.Lock()
	n := len(r.Messages)
	typ, _, _ := strings.Cut(name, "/")
	req := NewRequest(typ, NumberedKey(n))
	r.Messages[req.Key] = &QuietMessage{Name: name, AcceptedAt: time.Now(), Failures: failures}
	r.Mu.Unlock()
	req.Recipient = req.Key
	req.To[notifier.ChannelSMS] = []notifier.Address{{Value: fmt.Sprint("+1202", 5550000+n)}}
	req.To[notifier.ChannelEmail] = []notifier.Address{{Value: req.Key + "@example.com"}}
	for _, edit := range edits {
		edit(&req)
	}
	if !r.Spread {
		n = 0
	}
	return r.Node(n % r.Nodes).Accept(req).ID
}

// Play returns when all traffic has been accepted and every delivery has ended.
func (r *QuietRun) Play() {
	const offset = 1300 * time.Millisecond // between two polls, and apart from the restarts
	var streams sync.WaitGroup
	for _, s := range r.Traffic {
		streams.Go(func() {
			for at := s.From; at == s.From || at < s.Until; at += cmp.Or(s.Every, time.Hour) {
				r.SleepUntil(at + offset)
				for range s.Count {
					r.Submit(s.Name)
				}
			}
		})
	}
	for _, at := range r.Restarts {
		r.SleepUntil(at)
		r.Node(0).Stop()
		replacement := r.StartNode(true)
		r.Mu.Lock()
		r.Running[0] = replacement
		r.Mu.Unlock()
	}
	streams.Wait()
	r.Node(0).AwaitEmptyQueue()
}

// Arrivals summarizes the provider's log for one stream.
type Arrivals struct {
	Accepted, Lost, MostRequests int
	// Delay is the longest time to an arrival from the end of the fault, or from acceptance if that was later.
	Delay time.Duration
}

// CountArrivals summarizes the provider's log for each stream.
func (r *QuietRun) CountArrivals() map[string]Arrivals {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	end := r.Start
	if len(r.Phases) > 0 && !r.LastNodeOnly {
		end = end.Add(r.Phases[len(r.Phases)-1].Until)
	}
	byName := map[string]Arrivals{}
	for _, m := range r.Messages {
		a := byName[m.Name]
		a.Accepted++
		a.MostRequests = max(a.MostRequests, m.Requests)
		if m.ArrivedAt.IsZero() {
			a.Lost++
		} else {
			a.Delay = max(a.Delay, min(m.ArrivedAt.Sub(m.AcceptedAt), m.ArrivedAt.Sub(end)).Round(time.Second))
		}
		byName[m.Name] = a
	}
	return byName
}

// ReportsHeldRetries reports whether the first node shows an account with deferred retries.
func (r *QuietRun) ReportsHeldRetries() bool {
	return slices.ContainsFunc(r.Node(0).Engine.AccountViews(), func(v alarm.AccountView) bool { return !v.RetriesDeferredSince.IsZero() })
}

// AccountWithDefaults returns an account with the shipped retry budget and circuit breaker.
func AccountWithDefaults(ch channels.Channel) delivery.Account {
	return delivery.Account{
		Channel:     ch,
		RetryBudget: channels.DefaultRetryBudget,
		Breaker:     delivery.Breaker{After: channels.DefaultBreakerAfter, Probe: channels.DefaultBreakerProbe},
	}
}

// DefaultTimeoutKind is a FakeKind with the real channel's send timeout.
type DefaultTimeoutKind struct{ FakeKind }

func (k DefaultTimeoutKind) SendTimeout() time.Duration {
	return channeltable.Rows[k.Name].SendTimeout
}
