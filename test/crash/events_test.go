package crash

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// eventConsumer collects events in both ways: by polling the event feed and by receiving webhooks.
type eventConsumer struct {
	t      *testing.T
	secret string
	down   atomic.Bool

	mu             sync.Mutex
	polled, pushed []notifier.Event
	// webhooks holds the events of every request, including failed ones, by webhook-id.
	webhooks map[string][]notifier.Event
	acked    map[string]bool
}

func (c *eventConsumer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hook, err := sdk.VerifyEvents(r, c.secret)
	if err != nil { // the node was killed while sending
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	id := r.Header.Get("Webhook-Id")
	if first, ok := c.webhooks[id]; ok && !slices.Equal(first, hook.Events) {
		c.t.Errorf("the retry of webhook %s has different events", id)
	}
	c.webhooks[id] = hook.Events
	if c.down.Load() {
		panic(http.ErrAbortHandler)
	}
	if !c.acked[id] {
		c.acked[id], c.pushed = true, append(c.pushed, hook.Events...)
	}
}

// follow polls until ctx ends, and switches to the next node when one dies.
func (c *eventConsumer) follow(ctx context.Context, nodes []*e2e.Server) {
	cursor := ""
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(20 * time.Millisecond)
		api, err := sdk.New(sdk.Config{URL: nodes[i%len(nodes)].URL(), Retry: func(error, time.Duration) bool { return false }})
		if err != nil {
			continue
		}
		err = api.FollowEvents(ctx, cursor, func(page *notifier.EventPage) error {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.polled, cursor = append(c.polled, page.Events...), page.NextCursor
			return nil
		})
		if e, ok := errors.AsType[*sdk.Error](err); ok && e.Status < 500 {
			c.t.Errorf("follow the feed: %v", err)
			return
		}
	}
}

// awaitStates waits until the last polled event of every delivery matches its state.
func (c *eventConsumer) awaitStates(notes []notifier.Notification) {
	testkit.Eventually(c.t, "each delivery's last event matches its state", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		last := map[notifier.DeliveryID]notifier.Event{}
		for _, e := range c.polled {
			last[e.Delivery] = e
		}
		return !slices.ContainsFunc(notes, func(n notifier.Notification) bool {
			d := &n.Deliveries[0]
			return last[d.ID].State != d.State || last[d.ID].Reason != d.Reason
		})
	})
}

// No event is missed, although nodes are killed while they publish and push events, and the webhook receiver is down
// for a while. On Postgres, one transaction also commits long after later ones.
func TestEvents_NoGaps(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			testEventFeed(t, ledger == "postgres")
		})
	}
}

func testEventFeed(t *testing.T, shared bool) {
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	c := &eventConsumer{t: t, secret: sim.Files().WebhookSecret, webhooks: map[string][]notifier.Event{}, acked: map[string]bool{}}
	c.down.Store(true)
	receiver := httptest.NewServer(c)
	t.Cleanup(receiver.Close)
	nodes, database := startEventNodes(t, bin, sim, receiver.URL, shared)
	var following sync.WaitGroup
	following.Go(func() { c.follow(t.Context(), nodes) })
	t.Cleanup(following.Wait)

	ids := []string{nodes[0].MustSend(e2e.MessageTo(sim, "note", "apns", 0), false)}
	first := nodes[0].AwaitFinished(ids)
	testkit.Eventually(t, "the metrics show the failing receiver", func() bool {
		return slices.ContainsFunc(nodes, func(s *e2e.Server) bool {
			return s.Metric("notifier_event_webhook_failures_total") > 0 && s.Metric("notifier_event_webhook_lag_seconds") > 0
		})
	})
	commit := func() {}
	if shared {
		commit = beginUncommittedBounce(t, database, first[0].ID)
	}
	for round := range e2e.ByScale(3, 100) {
		node, start := nodes[round%len(nodes)], len(ids)
		for range e2e.ByScale(40, 200) {
			ids = append(ids, node.MustSend(e2e.MessageTo(sim, []string{"note", "digest"}[len(ids)%2], "apns", len(ids)), false))
		}
		if shared {
			node.AwaitFinished(ids[start:]) // so that no kill leaves a delivery lease that must expire first
		}
		node.Kill()
		c.down.Store(round%10 == 0)
		node.Start()
	}
	c.awaitStates(nodes[0].AwaitFinished(ids))
	commit()
	c.awaitStates(nodes[0].AwaitFinished(ids))
	testkit.Eventually(t, "the receiver catches up", func() bool {
		backlog := nodes[0].Metric("notifier_event_webhook_backlog")
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.pushed) >= len(c.polled) && backlog == 0
	})

	c.mu.Lock()
	defer c.mu.Unlock()
	for i, e := range c.polled {
		if e.Sequence != int64(i+1) {
			t.Fatalf("event %d has sequence number %d", i+1, e.Sequence)
		}
	}
	if !slices.Equal(c.polled, c.pushed) || len(c.acked) != len(c.webhooks) {
		t.Errorf("the receiver's %d events differ from the feed's %d; %d of %d webhook IDs succeeded", len(c.pushed), len(c.polled), len(c.acked), len(c.webhooks))
	}
	if last := c.polled[len(c.polled)-1]; shared && last.Address != e2e.AddressOf(sim, "apns", 0) {
		t.Errorf("the last event is %+v, want the late bounce with its address", last)
	}
	t.Logf("%d events in %d webhooks", len(c.polled), len(c.webhooks))
}

func startEventNodes(t *testing.T, bin string, sim *simulate.Server, url string, shared bool) (nodes []*e2e.Server, database string) {
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0), "digest": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	text, err := os.ReadFile(filepath.Join(dir, e2e.ConfigName))
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{e2e.ConfigName: string(text) + "tenants: {default: {events: " + e2e.EventWebhookYAML(url, sim) + "}}\n"})
	if !shared {
		s := e2e.NewServer(t, bin, dir)
		s.Start()
		return []*e2e.Server{s}, ""
	}
	database = e2e.LedgerDatabase(t)
	nodes = e2e.NewCluster(t, bin, dir, 2, database, database, servertest.SharedRedis(t).URL()).Nodes
	if got := e2e.StatusOf(strings.TrimPrefix(nodes[0].URL(), "http://") + "/v1/events"); got != http.StatusServiceUnavailable {
		t.Errorf("before migrate -events: got %d, want 503", got)
	}
	migrate := exec.Command(bin, "migrate", "-events")
	migrate.Dir, migrate.Env = nodes[0].Dir, append(os.Environ(), e2e.ListenVariable+"=127.0.0.1:0")
	if out, err := migrate.CombinedOutput(); err != nil {
		t.Fatalf("migrate -events: %v\n%s", err, out)
	}
	return nodes, database
}

// beginUncommittedBounce stores a bounce for a notification in a transaction that stays open until commit.
func beginUncommittedBounce(t *testing.T, database string, id notifier.ID) (commit func()) {
	conn, err := pgx.Connect(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	run := func(sql string, args ...any) {
		if _, err := conn.Exec(t.Context(), sql, args...); err != nil {
			t.Fatal(err)
		}
	}
	run(`BEGIN; SET LOCAL idle_in_transaction_session_timeout = 0`)
	run(`INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, at)
		VALUES ($1, 0, 0, '', 'receipt_rejected', 'rejected', 'invalid_address', '', '', now())`, [16]byte(id))
	return func() { run(`COMMIT`) }
}
