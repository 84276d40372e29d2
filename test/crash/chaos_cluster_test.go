package crash

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// chaosNodes is the number of nodes per cell: at least one to fail and one to take over.
var chaosNodes = e2e.ByScale(2, 3)

// arena is a cluster with its own Postgres and Redis, behind proxies that can drop replies. It runs one cell
// of the chaos matrix at a time.
type arena struct {
	*e2e.Cluster
	t   *testing.T
	sim *simulate.Server
	// faults is the directory from which the nodes read injected faults.
	faults   string
	postgres *servertest.Postgres
	toLedger *servertest.Proxy
	// An arena has either a single Redis behind a proxy (redis and toRedis) or a Sentinel pair (pair). The pair
	// cannot be proxied, because the sentinels announce the servers' real addresses.
	redis   *servertest.Redis
	toRedis *servertest.Proxy
	pair    *servertest.Sentinel
	ledger  *postgres.Ledger
	// stopping is the fault file that suspends a node in the current cell.
	stopping string
}

func newArena(t *testing.T, bin string, sim *simulate.Server, failover bool, env ...string) *arena {
	t.Helper()
	policies := map[string]string{}
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		policies[string(order)] = chaosPolicy(order, e2e.ByScale("4s", "1s"))
		// This lease and send timeout outlast an outage of Postgres or Redis.
		policies[string(order)+"_long"] = chaosPolicy(order, "20s")
		policies[string(order)+"_routed"] = e2e.RoutePolicy(order, "email", 5*time.Second, 20*time.Second)
	}
	dir := e2e.WriteInstallation(t, sim, 0, policies)
	return startArena(t, bin, dir, chaosNodes, sim, failover, env...)
}

// startArena starts the stores and the nodes for the installation in dir.
func startArena(t *testing.T, bin, dir string, nodes int, sim *simulate.Server, failover bool, env ...string) *arena {
	t.Helper()
	a := &arena{t: t, sim: sim, postgres: servertest.NewPostgres(t)}
	database := a.postgres.Database(t)
	a.toLedger = servertest.NewProxy(t, a.postgres.Addr())
	var claims string
	if failover {
		a.pair = servertest.NewRedisSentinel(t)
		claims = a.pair.URL()
	} else {
		a.redis = servertest.NewRedis(t)
		a.toRedis = servertest.NewProxy(t, a.redis.Addr())
		claims = a.toRedis.URL(a.redis.URL())
	}
	a.Cluster = e2e.NewCluster(t, bin, dir, nodes, database, a.toLedger.URL(database), claims, env...)
	for _, s := range a.Nodes {
		s.Client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Second}
	}
	var err error
	if a.ledger, err = postgres.Open(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.ledger.Close)
	return a
}

// chaosPolicy returns a policy with minimal backoff and a send timeout equal to the lease. Pass a short lease only if
// the test needs it to expire. The frequency cap detects miscounted sends: under claim_first the limit is one, so a
// leaked count would block the retry. Under send_first, every attempt that may have arrived counts.
func chaosPolicy(order notifier.Order, lease string) string {
	limit := 1
	if order == notifier.OrderSendFirst {
		limit = 4
	}
	return fmt.Sprintf("order: %s\ndescription: For a test.\nchannels: [{channel: apns, template: note, send_timeout: %s}]\n"+
		"data: {text: {required: true}}\nlease: %s\nexpires_after: 1h\n"+
		"retry: {initial: 50ms, factor: 1, max: 50ms}\n"+
		"caps: [{name: hourly-%s-%s, per: [recipient], limit: %d, window: 1h}]\n", order, lease, lease, strings.ReplaceAll(string(order), "_", "-"), lease, limit)
}

// armFault writes the file that makes a node fail at a fault point of the delivery with the given idempotency key. It
// returns the file's name.
func (a *arena) armFault(key, point, what string) string {
	a.t.Helper()
	if point == "lease.before" || strings.HasPrefix(point, "advance.") {
		key = "any" // these steps have no single delivery
	}
	name := filepath.Join(a.faults, key+"."+point)
	if strings.HasPrefix(point, "advance.") {
		// An earlier cell may have used the same name.
		_, _ = os.Remove(name+".struck"), os.Remove(name+".go")
	}
	if err := os.WriteFile(name, []byte(what), 0o600); err != nil {
		a.t.Fatal(err)
	}
	return name
}

func fileExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func (a *arena) awaitFault(name string) {
	a.t.Helper()
	testkit.Eventually(a.t, name+" strikes", func() bool { return fileExists(name + ".struck") })
}

// releaseFault unblocks the goroutine that is held at a fault.
func (a *arena) releaseFault(name string) {
	a.t.Helper()
	if err := os.WriteFile(name+".go", nil, 0o600); err != nil {
		a.t.Fatal(err)
	}
}

// sendWithFailover sends a message like a client: until it gets a response, it retries on the next node with
// the same idempotency key.
func (a *arena) sendWithFailover(m e2e.Message, first int) (id string, err error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), 2*testkit.Timeout)
	defer cancel()
	for n := first; ctx.Err() == nil; n++ {
		id, _, err = a.Nodes[n%len(a.Nodes)].Post(m)
		if !errors.Is(err, e2e.ErrNoResponse) {
			return id, err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	return "", fmt.Errorf("%s was not answered: %w", m.Key, err)
}

func (a *arena) awaitNotificationFinished(id string) notifier.Notification {
	a.t.Helper()
	nid, err := notifier.ParseID(id)
	if err != nil {
		a.t.Fatal(err)
	}
	var n *notifier.Notification
	testkit.Eventually(a.t, id+" has ended", func() bool {
		got, err := a.ledger.Notification(context.Background(), "default", nid)
		n = got
		return err == nil && n.State != notifier.StatePending
	})
	return *n
}

func (a *arena) restartDeadNodes() {
	a.t.Helper()
	for _, s := range a.Nodes {
		if hasExited(s) {
			s.Start()
		}
	}
}

func (a *arena) awaitNodeDeath() {
	a.t.Helper()
	testkit.Eventually(a.t, "a node dies", func() bool { return slices.ContainsFunc(a.Nodes, hasExited) })
}

func hasExited(s *e2e.Server) bool {
	select {
	case <-s.Exited:
		return true
	default:
		return false
	}
}

// resumeNode continues a suspended node and waits until it is ready. It then restarts the node gracefully, so
// that its interrupted attempts finish.
func (a *arena) resumeNode(s *e2e.Server) {
	a.t.Helper()
	a.releaseFault(a.stopping)
	if err := s.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
		a.t.Fatal(err)
	}
	testkit.Eventually(a.t, "a node that was woken is well", func() bool { return e2e.StatusOf(strings.TrimPrefix(s.URL(), "http://")+"/readyz") == http.StatusOK })
	s.Stop()
	s.Start()
}
