package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
)

// cluster is a set of nodes that share one Postgres and one Redis.
type cluster struct {
	t     testing.TB
	nodes []*server
	// database is the ledger's direct URL, which bypasses any proxy.
	database string
}

// ledgerDatabase returns the URL of a new, migrated database on the shared server.
func ledgerDatabase(t testing.TB) string {
	t.Helper()
	return ledgerdb.New(t, postgres.Migrate)
}

// newCluster starts n nodes from the installation in dir. ledger and claims are the nodes' Postgres and Redis URLs.
func newCluster(t testing.TB, bin, dir string, n int, database, ledger, claims string, env ...string) *cluster {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, database: database}
	for range n {
		c.nodes = append(c.nodes, newServer(t, bin, nodeFolder(t, dir, ledger, claims), env...))
	}
	c.eachNode(func(s *server) { s.start() })
	if t.Failed() {
		t.FailNow()
	}
	return c
}

// nodeFolder copies an installation and configures the copy to use shared stores.
func nodeFolder(t testing.TB, dir, ledger, claims string) string {
	t.Helper()
	node := t.TempDir()
	if err := os.CopyFS(node, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(node, configName)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	shared := strings.Replace(string(text), "ledger: sqlite:notifier.db", "ledger: "+ledger+"\nclaims: "+claims, 1)
	if shared == string(text) {
		t.Fatal("the installation does not name its ledger")
	}
	if err := os.WriteFile(name, []byte(shared), 0o600); err != nil {
		t.Fatal(err)
	}
	return node
}

func (c *cluster) requireNoError(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) eachNode(do func(*server)) {
	var all sync.WaitGroup
	for _, s := range c.nodes {
		all.Go(func() { do(s) })
	}
	all.Wait()
}

func (c *cluster) checkLedger() {
	c.t.Helper()
	l, err := postgres.Open(c.t.Context(), c.database)
	if err != nil {
		c.t.Fatal(err)
	}
	defer l.Close()
	for _, wrong := range l.Check(c.t.Context()) {
		c.t.Errorf("check: %s", wrong)
	}
}

func (c *cluster) awaitAllFinished() {
	c.t.Helper()
	l, err := postgres.Open(c.t.Context(), c.database)
	if err != nil {
		c.t.Fatal(err)
	}
	defer l.Close()
	var backlog []ledger.Backlog
	if !testkit.Within(testkit.Timeout, func() bool {
		backlog, err = l.Backlog(c.t.Context())
		backlog = slices.DeleteFunc(backlog, func(b ledger.Backlog) bool {
			return b.State != notifier.StatePending && b.State != notifier.StateSending
		})
		return err == nil && len(backlog) == 0
	}) {
		c.t.Fatalf("after %s not everything has ended: %+v, %v", testkit.Timeout, backlog, err)
	}
}

func (c *cluster) readNotifications(ids []string) []notifier.Notification {
	c.t.Helper()
	l, err := postgres.Open(c.t.Context(), c.database)
	if err != nil {
		c.t.Fatal(err)
	}
	defer l.Close()
	out := make([]notifier.Notification, len(ids))
	for i, s := range ids {
		id, err := notifier.ParseID(s)
		if err != nil {
			c.t.Fatal(err)
		}
		n, err := l.Notification(c.t.Context(), "default", id)
		if err != nil {
			c.t.Fatal(err)
		}
		out[i] = *n
	}
	return out
}

// effectsOf returns the providers' log entries for the given addresses.
func effectsOf(sim *simulate.Server, addresses map[string]bool) (out []simulate.Entry) {
	for _, e := range sim.Effects() {
		if addresses[e.Address] {
			out = append(out, e)
		}
	}
	return out
}

func (s *server) metrics() string {
	s.t.Helper()
	res, err := testkit.Client.Get(s.url() + "/metrics")
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		s.t.Fatalf("metrics: %s, %v", res.Status, err)
	}
	return string(text)
}

// metric returns the sum of all series of a metric.
func (s *server) metric(name string) float64 { return s.sumMetricWithLabel(name, "") }

// sumMetricWithLabel returns the sum of the series whose labels contain the given text.
func (s *server) sumMetricWithLabel(name, label string) float64 {
	s.t.Helper()
	return sumSeries(s.t, s.metrics(), name, label)
}

func sumSeries(t testing.TB, metrics, name, label string) (sum float64) {
	t.Helper()
	for line := range strings.Lines(metrics) {
		if rest, ok := strings.CutPrefix(line, name); ok && (rest[0] == '{' || rest[0] == ' ') && strings.Contains(rest, label) {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:]), 64)
			if err != nil {
				t.Fatal(err)
			}
			sum += v
		}
	}
	return sum
}
