package stores

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

const (
	emailOnly = "channels: [email]\n" + deliverytest.LongEmail
	dailyCap  = "caps: [{name: daily, limit: 1, window: 24h}]\n"
)

// mailWorld is an engine that sends the claim_first type "note" through the built-in SMTP sender.
type mailWorld struct {
	*deliverytest.World
	server  *mailserver.Server
	claims  *claims.Memory
	logFile string
}

// startMailWorld starts the engine. policy has the type's fields other than its order, data and expiry.
func startMailWorld(t *testing.T, l deliverytest.CheckedLedger, sole bool, cfg mailserver.Config, policy string, opts ...deliverytest.Option) *mailWorld {
	t.Helper()
	w := &mailWorld{World: &deliverytest.World{T: t}, server: mailserver.Start(t, cfg), claims: claims.NewMemory(), logFile: filepath.Join(t.TempDir(), "log")}
	sender, err := email.New(email.Config{SMTP: "smtp://" + w.server.Addr(), TLS: "none", From: "shop@example.com"})
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(w.logFile)
	if err != nil {
		t.Fatal(err)
	}
	withEmail := func(c *delivery.Config, policies map[string]string) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
		c.Claims = w.claims
		c.Kinds[notifier.ChannelEmail] = email.Kind{}
		c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"main": {Channel: sender}}
		policies["note"] = "order: claim_first\nexpires_after: 1h\ndata: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n" + policy
	}
	w.Engine, w.Provider, w.Stop = deliverytest.StartEngine(t, l, sole, append([]deliverytest.Option{withEmail}, opts...)...)
	t.Cleanup(func() {
		w.Stop()
		_ = sender.Close()
		_ = log.Close()
		for _, problem := range l.Check(context.Background()) {
			t.Errorf("ledger invariant: %s", problem)
		}
	})
	return w
}

func mailbox(key string) string { return key + "@example.com" }

// mailboxRequest returns a request for the mailbox of key. All requests have the same recipient, and so share a cap.
func mailboxRequest(key string) notifier.Request {
	req := deliverytest.NewRequest("note", key)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: mailbox(key)}}}
	return req
}

// sendUntil sends a request, and returns once the server withholds its reply at a stage.
func (w *mailWorld) sendUntil(at mailserver.Stage, req notifier.Request) (notifier.ID, *mailserver.Hold) {
	w.T.Helper()
	hold := w.server.Hold(at)
	id := w.Accept(req).ID
	deliverytest.WaitUntil(w.T, fmt.Sprint("the dialogue reaches ", at), hold.IsReached)
	return id, hold
}

func (w *mailWorld) cancel(id notifier.ID) notifier.State {
	w.T.Helper()
	n, err := w.Engine.Cancel(w.T.Context(), "default", id, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "orders"})
	if err != nil {
		w.T.Fatal(err)
	}
	return n.Deliveries[0].State
}

// wantEnd waits for a notification to end, and checks its state and the texts that the mailbox of key got.
func (w *mailWorld) wantEnd(id notifier.ID, key string, state notifier.State, copies int) {
	w.T.Helper()
	deliverytest.WaitUntil(w.T, key+" ends", func() bool { return w.ReadFirstDeliveryView(id).State.Finished() })
	if got := w.ReadFirstDeliveryView(id).State; got != state || w.server.Copies(mailbox(key)) != copies {
		w.T.Errorf("%s: got %q and %d copies, want %s and %d", key, w.Timeline(id), w.server.Copies(mailbox(key)), state, copies)
	}
}

// awaitClosedConnections waits until the server has read everything that the sender wrote before it disconnected.
func (w *mailWorld) awaitClosedConnections() {
	w.T.Helper()
	deliverytest.WaitUntil(w.T, "the sender disconnects", func() bool { return w.server.Connections() == 0 })
}

// watchedLedger is a SQLite ledger that records renewals and requeues, and lets a test delay or fail its permits.
type watchedLedger struct {
	*deliverytest.FaultyLedger
	renewals atomic.Int32

	returnsMu sync.Mutex
	returns   []ledger.Return
}

func newWatchedLedger(t *testing.T) *watchedLedger {
	t.Helper()
	l, err := sqlite.Open(t.Context(), testkit.LedgerFile(t, sqlite.Open))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return &watchedLedger{FaultyLedger: &deliverytest.FaultyLedger{Ledger: l}}
}

func (l *watchedLedger) Renew(ctx context.Context, o ledger.Owner, holds []ledger.LeaseID) ([]bool, error) {
	defer l.renewals.Add(1)
	return l.Ledger.Renew(ctx, o, holds)
}

func (l *watchedLedger) Return(ctx context.Context, o ledger.Owner, back []ledger.Return) ([]ledger.WriteResult, error) {
	l.returnsMu.Lock()
	l.returns = append(l.returns, back...)
	l.returnsMu.Unlock()
	return l.Ledger.Return(ctx, o, back)
}

// duringNextPermit runs do between the commit of the next permit and its response.
func (l *watchedLedger) duringNextPermit(do func()) {
	once := sync.OnceFunc(do)
	l.SetFaults(func() error { once(); return nil }, nil)
}
