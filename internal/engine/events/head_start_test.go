package events

import (
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// cluster is a ledger and a receiver whose nodes poll only when the test calls poll.
type cluster struct {
	t        *testing.T
	clock    *ledgertest.Clock
	ledger   *sqlite.Ledger
	receiver *httptest.Server
	response atomic.Int32
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, clock: ledgertest.NewClock()}
	var err error
	c.ledger, err = sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), sqlite.WithClock(c.clock.Now))
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, c.ledger.Close()) })
	c.response.Store(http.StatusOK)
	c.receiver = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(c.response.Load())) }))
	t.Cleanup(c.receiver.Close)
	return c
}

// addNode returns a node that posts the events of "shop" to shopURL, and those of "bank" to the receiver.
func (c *cluster) addNode(shopURL string) *Service {
	c.t.Helper()
	secret := "whsec_" + strings.Repeat("a", 32)
	s, err := Open(c.t.Context(), Config{Ledger: c.ledger, Log: slog.New(slog.DiscardHandler), Tenants: map[string]Webhook{
		"shop": {URL: shopURL, Secret: secret, AllowPrivate: true},
		"bank": {URL: c.receiver.URL, Secret: secret, AllowPrivate: true},
	}})
	mustSucceed(c.t, err)
	for _, p := range s.pushers {
		p.now = c.clock.Now
	}
	return s
}

// addFailingNode returns a node that has just failed to connect for "shop", because the receiver does not support TLS.
func (c *cluster) addFailingNode() *Service {
	c.t.Helper()
	s := c.addNode("https://" + c.receiver.Listener.Addr().String())
	c.addEvent("shop")
	c.wantAttemptAfter(s, "shop", 0)
	return s
}

func (c *cluster) addEvent(tenant string) {
	c.t.Helper()
	cancelNotification(c.t, c.ledger, tenant, rand.Text())
	_, err := c.ledger.PublishEvents(c.t.Context(), batchSize)
	mustSucceed(c.t, err)
}

// poll runs one poll of a node, and reports whether the node attempted a webhook of the tenant.
func (c *cluster) poll(s *Service, tenant string) bool {
	c.t.Helper()
	before, err := s.refreshStatus(c.t.Context())
	mustSucceed(c.t, err)
	select {
	case <-s.pushers[tenant].due:
		mustSucceed(c.t, s.pushers[tenant].pushNext(c.t.Context()))
	default:
	}
	after, err := c.ledger.FeedStatus(c.t.Context())
	mustSucceed(c.t, err)
	return before.Tenants[tenant] != after.Tenants[tenant]
}

func (c *cluster) wantAttemptAfter(s *Service, tenant string, want time.Duration) {
	c.t.Helper()
	for waited := time.Duration(0); waited < want; waited += pollInterval {
		if c.poll(s, tenant) {
			c.t.Fatalf("got an attempt after %s, want it after %s", waited, want)
		}
		c.clock.Add(pollInterval)
	}
	if !c.poll(s, tenant) {
		c.t.Fatalf("got no attempt after %s", want)
	}
}

// The failing node always polls first, and finds a due webhook every time.
func TestHeadStart_LeavesWebhooksToOtherNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	healthy := c.addNode(c.receiver.URL)
	failing := c.addFailingNode()
	for i := range int(2 * maxHeadStart / pollInterval) {
		if c.poll(failing, "shop") {
			t.Fatalf("the failing node leased webhook %d", i)
		}
		c.wantAttemptAfter(healthy, "shop", 0)
		c.addEvent("shop")
		c.clock.Add(pollInterval)
	}
}

func TestHeadStart_EndsWithAResponse(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	node := c.addFailingNode()
	healthy := c.addNode(c.receiver.URL)
	c.wantAttemptAfter(healthy, "shop", 0)
	node.pushers["shop"].target.Store(healthy.pushers["shop"].target.Load()) // the node can connect again
	c.addEvent("shop")
	c.wantAttemptAfter(node, "shop", maxHeadStart) // the other node has stopped
	c.addEvent("shop")
	c.wantAttemptAfter(node, "shop", 0)
}

func TestHeadStart_KeepsTheBackoffOfASingleNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	node := c.addFailingNode()
	for failures := range 5 {
		c.wantAttemptAfter(node, "shop", firstRetry<<failures)
	}
}

func TestHeadStart_DoesNotDelayOtherTenants(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	node := c.addFailingNode()
	c.addEvent("bank")
	c.wantAttemptAfter(node, "bank", 0)
}

func TestHeadStart_IgnoresErrorResponses(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	node := c.addNode(c.receiver.URL)
	c.response.Store(http.StatusServiceUnavailable)
	c.addEvent("shop")
	c.wantAttemptAfter(node, "shop", 0)
	c.response.Store(http.StatusOK)
	c.wantAttemptAfter(c.addNode(c.receiver.URL), "shop", firstRetry)
	c.addEvent("shop")
	c.wantAttemptAfter(node, "shop", 0)
}

func TestIsUnreachable(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		result channels.Result
		want   bool
	}{
		{channels.Result{Reason: notifier.ReasonUnreachable}, true},
		{channels.Result{Reason: notifier.ReasonTimeOut}, true},
		{channels.Result{Reason: notifier.ReasonUnreachable, RetryAfter: time.Second}, false},
		{channels.Result{Reason: notifier.ReasonReplyLost}, false},
	} {
		if got := isUnreachable(&tt.result); got != tt.want {
			t.Errorf("%+v: got %t", tt.result, got)
		}
	}
}
