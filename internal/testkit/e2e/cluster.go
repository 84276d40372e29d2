package e2e

import (
	"os"
	"path/filepath"
	"slices"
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

// Cluster is a set of nodes that share one Postgres and one Redis.
type Cluster struct {
	T     testing.TB
	Nodes []*Server
	// Database is the ledger's direct URL, which bypasses any proxy.
	Database string
}

// LedgerDatabase returns the URL of a new, migrated database on the shared server.
func LedgerDatabase(t testing.TB) string {
	t.Helper()
	return ledgerdb.New(t, postgres.Migrate)
}

// NewCluster starts n nodes from the installation in dir. ledger and claims are the nodes' Postgres and Redis URLs.
func NewCluster(t testing.TB, bin, dir string, n int, database, ledger, claims string, env ...string) *Cluster {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	c := &Cluster{T: t, Database: database}
	for range n {
		c.Nodes = append(c.Nodes, NewServer(t, bin, NodeFolder(t, dir, ledger, claims), env...))
	}
	c.EachNode(func(s *Server) { s.Start() })
	if t.Failed() {
		t.FailNow()
	}
	return c
}

// NodeFolder copies an installation and configures the copy to use shared stores.
func NodeFolder(t testing.TB, dir, ledger, claims string) string {
	t.Helper()
	node := t.TempDir()
	if err := os.CopyFS(node, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(node, ConfigName)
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

func (c *Cluster) RequireNoError(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

func (c *Cluster) EachNode(do func(*Server)) {
	var all sync.WaitGroup
	for _, s := range c.Nodes {
		all.Go(func() { do(s) })
	}
	all.Wait()
}

func (c *Cluster) CheckLedger() {
	c.T.Helper()
	l, err := postgres.Open(c.T.Context(), c.Database)
	if err != nil {
		c.T.Fatal(err)
	}
	defer l.Close()
	for _, wrong := range l.Check(c.T.Context()) {
		c.T.Errorf("check: %s", wrong)
	}
}

func (c *Cluster) AwaitAllFinished() {
	c.T.Helper()
	l, err := postgres.Open(c.T.Context(), c.Database)
	if err != nil {
		c.T.Fatal(err)
	}
	defer l.Close()
	var backlog []ledger.Backlog
	if !testkit.Within(testkit.Timeout, func() bool {
		backlog, err = l.Backlog(c.T.Context())
		backlog = slices.DeleteFunc(backlog, func(b ledger.Backlog) bool {
			return b.State != notifier.StatePending && b.State != notifier.StateSending
		})
		return err == nil && len(backlog) == 0
	}) {
		c.T.Fatalf("after %s not everything has ended: %+v, %v", testkit.Timeout, backlog, err)
	}
}

func (c *Cluster) ReadNotifications(ids []string) []notifier.Notification {
	c.T.Helper()
	l, err := postgres.Open(c.T.Context(), c.Database)
	if err != nil {
		c.T.Fatal(err)
	}
	defer l.Close()
	out := make([]notifier.Notification, len(ids))
	for i, s := range ids {
		id, err := notifier.ParseID(s)
		if err != nil {
			c.T.Fatal(err)
		}
		n, err := l.Notification(c.T.Context(), "default", id)
		if err != nil {
			c.T.Fatal(err)
		}
		out[i] = *n
	}
	return out
}

// EffectsOf returns the providers' log entries for the given addresses.
func EffectsOf(sim *simulate.Server, addresses map[string]bool) (out []simulate.Entry) {
	for _, e := range sim.Effects() {
		if addresses[e.Address] {
			out = append(out, e)
		}
	}
	return out
}
