package delivery_test

import (
	"context"
	"maps"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
)

type checkedLedger interface {
	enginestore.Database
	Check(ctx context.Context) []string
}

// When a cancellation races an attempt, exactly one wins. The response, the ledger and the
// provider's log agree on which.
func TestCancel_RacesTheAttempt(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, raceCancellations)
}

// onBothLedgers runs test on an empty SQLite ledger and an empty Postgres ledger.
func onBothLedgers(t *testing.T, test ledgerTest) {
	onSQLite(t, test)
	onPostgres(t, test)
}

// onSampledLedgers is like onBothLedgers, but leaves Postgres to "make thorough".
func onSampledLedgers(t *testing.T, test ledgerTest) {
	testkit.Size(onSQLite, onBothLedgers)(t, test)
}

type ledgerTest func(t *testing.T, l checkedLedger, sole bool)

func onSQLite(t *testing.T, test ledgerTest) {
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		test(t, l, true)
	})
}

func onPostgres(t *testing.T, test ledgerTest) {
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		l, err := postgres.Open(t.Context(), ledgerdb.New(t, postgres.Migrate))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.Close)
		test(t, l, false)
	})
}

// startEngine runs an engine on l. stop shuts it down and waits for its provider calls.
func startEngine(t *testing.T, l enginestore.Database, sole bool, opts ...option) (e *testEngine, p *provider, stop func()) {
	t.Helper()
	p = &provider{seen: make(chan effect, 2*cancelRaces)}
	cfg := delivery.Config{
		Ledger: enginestore.NewHandle(l), Claims: claims.NewMemory(), Caps: caps.NewMemory(), SoleOwner: sole,
		Kinds:    map[notifier.Channel]channels.Kind{notifier.ChannelAPNs: fakeKind{notifier.ChannelAPNs}},
		Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelAPNs: {"shop": {Channel: p}}},
	}
	policies := maps.Clone(defaultPolicies)
	for _, o := range opts {
		o(&cfg, policies)
	}
	cfg.Policies, cfg.Templates = loadPoliciesAndTemplates(t, policies)
	e, err := newEngine(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- e.Run(ctx) }()
	waitUntil(t, "ready", func() bool { _, err := e.Ready(ctx); return err == nil })
	return e, p, sync.OnceFunc(func() {
		end()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
	})
}

func raceCancellations(t *testing.T, l checkedLedger, sole bool) {
	e, p, stop := startEngine(t, l, sole)
	defer stop()
	ctx := t.Context()
	told := make([]notifier.DeliveryState, cancelRaces)
	var racers sync.WaitGroup
	places := make(chan struct{}, 8)
	for i := range told {
		places <- struct{}{}
		racers.Go(func() {
			defer func() { <-places }()
			req := newRequest([]string{"alert", "nudge"}[i%2], numberedKey(i))
			if i%5 < 2 { // scheduled deliveries are leased by the dispatcher, not on acceptance
				req.SendAt = time.Now().Add(time.Duration(i%3) * time.Millisecond)
			}
			accepted, err := e.Accept(ctx, req)
			if err != nil {
				t.Errorf("accept: %v", err)
				return
			}
			for range i % 97 { // vary whether the cancel comes before, during or after the attempt
				runtime.Gosched()
			}
			n, err := e.Cancel(ctx, "default", accepted.ID, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "orders"})
			if err != nil {
				t.Errorf("cancel: %v", err)
				return
			}
			told[i] = n.Deliveries[0]
		})
	}
	racers.Wait()
	if t.Failed() {
		return
	}
	count := map[notifier.State]int{}
	for i := range told {
		count[told[i].State]++
		if err := e.Wait(ctx, "default", told[i].ID.Notification); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	for i := range told {
		checkCancelMatchesOutcome(t, e, p, &told[i])
	}
	for _, wrong := range l.Check(context.Background()) {
		t.Errorf("check: %s", wrong)
	}
	t.Logf("told %v; the provider saw %d", count, p.requestCount())
}

// checkCancelMatchesOutcome compares the state that Cancel returned with the final state and the provider's
// log.
func checkCancelMatchesOutcome(t *testing.T, e *testEngine, p *provider, told *notifier.DeliveryState) {
	t.Helper()
	n, err := e.Notification(context.Background(), "default", told.ID.Notification)
	if err != nil {
		t.Error(err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	requests := 0
	for _, seen := range p.log {
		if seen.delivery == told.ID {
			requests++
		}
	}
	// A delivery reported as in flight may end either way. Any other state is final.
	is := n.Deliveries[0].State
	agrees := told.State == is || told.State == notifier.StateSending
	if !agrees || !(is == notifier.StateCancelled && requests == 0 || is == notifier.StateSent && requests == 1) {
		t.Errorf("%s: Cancel returned %q, the final state is %s, and the provider received %d requests", n.Key, told.State, is, requests)
	}
}
