package deliverytest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
)

// World is an engine over a real ledger and a scripted provider. Its methods act for the tenant "default", and fail the
// test on an error.
type World struct {
	T        *testing.T
	Engine   *Engine
	Ledger   *FaultyLedger
	Provider *Provider
	Path     string
	Stop     func()
}

// NewWorld starts an engine. Most tests call it inside synctest.Test, whose fake clock makes
// waits instant and results independent of machine speed.
func NewWorld(t *testing.T, opts ...Option) *World {
	t.Helper()
	return OpenWorld(t, testkit.LedgerFile(t, sqlite.Open), opts...)
}

// OpenWorld is like NewWorld for the SQLite ledger at path. Tests restart a node by stopping its World and opening the
// path again.
func OpenWorld(t *testing.T, path string, opts ...Option) *World {
	t.Helper()
	l, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	w := &World{T: t, Path: path, Ledger: &FaultyLedger{Ledger: l}, Provider: &Provider{Seen: make(chan Effect, 1000)}}
	bodies := map[string]string{}
	maps.Copy(bodies, DefaultPolicies)
	cfg := delivery.Config{
		Ledger: enginestore.NewHandle(w.Ledger), Claims: claims.NewMemory(), Caps: caps.NewMemory(), SoleOwner: true, Drain: 5 * time.Second,
		Kinds:    map[notifier.Channel]channels.Kind{notifier.ChannelAPNs: FakeKind{notifier.ChannelAPNs}},
		Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelAPNs: {"shop": {Channel: w.Provider}}},
	}
	for _, o := range opts {
		o(&cfg, bodies)
	}
	cfg.Policies, cfg.Templates = LoadPoliciesAndTemplates(t, bodies)
	if w.Engine, err = NewEngine(cfg); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- w.Engine.Run(ctx) }()
	w.Stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
		if broken := l.Check(context.Background()); len(broken) > 0 {
			t.Errorf("the ledger's invariants: %v", broken)
		}
		if err := l.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	t.Cleanup(w.Stop)
	WaitUntil(t, "ready", func() bool { _, err := w.Engine.Ready(ctx); return err == nil })
	return w
}

// Accept submits a request that must be accepted.
func (w *World) Accept(req notifier.Request) notifier.Accepted {
	w.T.Helper()
	got, err := w.Engine.Accept(w.T.Context(), req)
	if err != nil {
		w.T.Fatal(err)
	}
	return got
}

// WaitEnded waits for a notification to end and returns its only delivery.
func (w *World) WaitEnded(id notifier.ID) notifier.DeliveryState {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), 2*time.Minute)
	defer cancel()
	if err := w.Engine.Wait(ctx, "default", id); err != nil {
		w.T.Fatalf("wait: %v", err)
	}
	return w.ReadStored(id)
}

// WaitDeliveries waits for the end of a notification and returns its deliveries.
func (w *World) WaitDeliveries(id notifier.ID) []notifier.DeliveryState {
	w.T.Helper()
	if err := w.Engine.Wait(w.T.Context(), "default", id); err != nil {
		w.T.Fatalf("wait: %v", err)
	}
	n, err := w.Engine.Notification(w.T.Context(), "default", id)
	if err != nil {
		w.T.Fatal(err)
	}
	return n.Deliveries
}

// AwaitEmptyQueue waits until every delivery has ended.
func (w *World) AwaitEmptyQueue() {
	for {
		backlog, err := w.Engine.Backlog(w.T.Context())
		if err != nil {
			w.T.Fatal(err)
		}
		if !slices.ContainsFunc(backlog, func(b ledger.Backlog) bool { return b.Count > 0 && !b.State.Finished() }) {
			return
		}
		time.Sleep(30 * time.Second)
	}
}

// ReadStored returns a notification's only delivery as the ledger has stored it.
func (w *World) ReadStored(id notifier.ID) notifier.DeliveryState {
	w.T.Helper()
	n, err := w.Ledger.Notification(w.T.Context(), "default", id)
	if err != nil {
		w.T.Fatal(err)
	}
	if len(n.Deliveries) != 1 {
		w.T.Fatalf("got %d deliveries, want 1", len(n.Deliveries))
	}
	return n.Deliveries[0]
}

// ReadStoredDelivery returns a notification's first delivery with its content and terms.
func (w *World) ReadStoredDelivery(id notifier.ID) *notifier.Delivery {
	w.T.Helper()
	d, err := w.Ledger.StoredDelivery(w.T.Context(), "default", notifier.DeliveryID{Notification: id})
	if err != nil {
		w.T.Fatal(err)
	}
	return d
}

// ReadFirstDeliveryView returns a notification's first delivery as the API shows it.
func (w *World) ReadFirstDeliveryView(id notifier.ID) notifier.DeliveryState {
	w.T.Helper()
	n, err := w.Engine.Notification(w.T.Context(), "default", id)
	if err != nil {
		w.T.Fatal(err)
	}
	return n.Deliveries[0]
}

// Timeline describes a notification's first delivery, such as "sent: not_sent@main sent@backup".
func (w *World) Timeline(id notifier.ID) string {
	w.T.Helper()
	n, err := w.Engine.Notification(w.T.Context(), "default", id)
	if err != nil {
		w.T.Fatal(err)
	}
	d := n.Deliveries[0]
	text := strings.TrimSpace(fmt.Sprint(d.State, " ", d.Reason)) + ":"
	for _, a := range d.Attempts {
		text += " " + a.Outcome + "@" + a.Account
	}
	return text
}

// ListDegraded returns the parts that a ready node reports as degraded.
func (w *World) ListDegraded() []string {
	w.T.Helper()
	parts, err := w.Engine.Ready(w.T.Context())
	if err != nil {
		w.T.Fatalf("not ready: %v", err)
	}
	return parts
}

// WaitPaused waits until the ledger has stored the delivery as paused.
func (w *World) WaitPaused(id notifier.ID) {
	w.T.Helper()
	WaitUntil(w.T, "the delivery is requeued as paused", func() bool { return w.ReadStored(id).Reason == notifier.ReasonPaused })
}
