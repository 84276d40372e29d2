package deliverytest

import (
	"context"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/engine/status"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// Engine is an engine together with the server's operations.
type Engine struct {
	*delivery.Engine
	*operations.Service
}

// Faults returns the faults that /readyz lists.
func (e *Engine) Faults() []string {
	_, faults := status.FormatReadiness(e.Problems())
	return faults
}

// NewEngine builds an engine without running it.
func NewEngine(cfg delivery.Config) (*Engine, error) {
	e, err := delivery.New(cfg)
	if err != nil {
		return nil, err
	}
	return &Engine{e, e.Operations()}, nil
}

// StartEngine runs an engine on l. stop shuts it down and waits for its provider calls.
func StartEngine(t *testing.T, l enginestore.Database, sole bool, opts ...Option) (e *Engine, p *Provider, stop func()) {
	t.Helper()
	p = &Provider{Seen: make(chan Effect, 20_000)} // Send blocks when the buffer is full
	cfg := delivery.Config{
		Ledger: enginestore.NewHandle(l), Claims: claims.NewMemory(), Caps: caps.NewMemory(), SoleOwner: sole,
		Kinds:    map[notifier.Channel]channels.Kind{notifier.ChannelAPNs: FakeKind{notifier.ChannelAPNs}},
		Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelAPNs: {"shop": {Channel: p}}},
	}
	policies := maps.Clone(DefaultPolicies)
	for _, o := range opts {
		o(&cfg, policies)
	}
	cfg.Policies, cfg.Templates = LoadPoliciesAndTemplates(t, policies)
	e, err := NewEngine(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- e.Run(ctx) }()
	WaitUntil(t, "ready", func() bool { _, err := e.Ready(ctx); return err == nil })
	return e, p, sync.OnceFunc(func() {
		end()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
	})
}

// WaitUntil polls until ok returns true, and fails the test after two minutes.
func WaitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(2 * time.Minute)
	for !ok() {
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("timed out waiting for condition: %s", what)
		}
	}
}
