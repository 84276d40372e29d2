//go:build compat

package crash

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// upgrade is a cluster whose nodes run either the previous release or the current code.
type upgrade struct {
	*e2e.Cluster
	sim               *simulate.Server
	previous, current string // binaries
	// ownerDir is a configuration that connects as the database owner.
	ownerDir, claims string
}

func previousBinary(t *testing.T) string {
	t.Helper()
	bin := os.Getenv("NOTIFIER_PREVIOUS")
	if bin == "" {
		t.Fatal(`NOTIFIER_PREVIOUS must name the binary of the previous release: run "make upgrade"`)
	}
	return bin
}

// newUpgrade returns a cluster with an empty database and no nodes.
func newUpgrade(t *testing.T) *upgrade {
	t.Helper()
	u := &upgrade{
		Cluster:  &e2e.Cluster{T: t, Database: servertest.SharedPostgres(t).Database(t)},
		sim:      e2e.StartProviders(t),
		previous: previousBinary(t),
		current:  testkit.Binary(t),
		claims:   servertest.SharedRedis(t).URL(),
	}
	u.ownerDir = e2e.NodeFolder(t, e2e.WriteInstallation(t, u.sim, 0, upgradePolicies()), u.Database, u.claims)
	return u
}

// startPreviousRelease returns a cluster whose ledger and nodes are from the previous release.
func startPreviousRelease(t *testing.T, nodes int) *upgrade {
	t.Helper()
	u := newUpgrade(t)
	u.run(u.previous, "applied", "migrate")
	for range nodes {
		u.addNode(u.previous)
	}
	return u
}

// startOneNode starts the previous release on a new "sqlite" or "postgres" ledger.
func startOneNode(t *testing.T, ledger string) (*upgrade, *e2e.Server) {
	t.Helper()
	if ledger == "postgres" {
		u := startPreviousRelease(t, 1)
		return u, u.Nodes[0]
	}
	u := &upgrade{sim: e2e.StartProviders(t), previous: previousBinary(t), current: testkit.Binary(t)}
	s := e2e.NewServer(t, u.previous, e2e.WriteInstallation(t, u.sim, 0, upgradePolicies()))
	s.Start()
	return u, s
}

// upgradePolicies returns a plain type for each order, one with a tenant cap, and one with a route.
func upgradePolicies() map[string]string {
	const (
		common = "order: send_first\ndata: {text: {required: true}}\nexpires_after: 24h\n"
		push   = "channels: [{channel: apns, template: note}]\n"
	)
	return map[string]string{
		"claim_first":   e2e.QuickPolicy(notifier.OrderClaimFirst, 5),
		"send_first":    e2e.QuickPolicy(notifier.OrderSendFirst, 0) + "caps: [{name: hourly-send, per: [recipient], limit: 5, window: 1h, then: suppress}]\n",
		"tenant_capped": common + push + "caps: [{name: all, scope: tenant, limit: 100, window: 1h}]\n",
		"routed":        common + "route: first\nchannels: [{channel: apns, template: note, give_up_after: 10m}, {channel: email, template: note}]\n",
	}
}

// addNode starts a node that connects as the database owner.
func (u *upgrade) addNode(bin string) *e2e.Server {
	u.T.Helper()
	s := e2e.NewServer(u.T, bin, e2e.NodeFolder(u.T, e2e.WriteInstallation(u.T, u.sim, 0, upgradePolicies()), u.Database, u.claims))
	s.Start()
	u.Nodes = append(u.Nodes, s)
	return s
}

// run runs a command as the database owner, and checks that it succeeds and prints want.
func (u *upgrade) run(bin, want string, args ...string) {
	u.T.Helper()
	if stdout, stderr, code := e2e.RunToExit(bin, u.ownerDir, args...); code != 0 || !strings.Contains(stdout, want) {
		u.T.Fatalf("%v: got exit code %d, want 0 and %q\n%s%s", args, code, want, stdout, stderr)
	}
}

func (u *upgrade) psql(args ...string) {
	u.T.Helper()
	cmd := exec.Command(servertest.Program(u.T, "psql"), append([]string{u.Database, "-v", "ON_ERROR_STOP=1"}, args...)...)
	cmd.Env = append(cmd.Environ(), "NODE_PASSWORD=test")
	if out, err := cmd.CombinedOutput(); err != nil {
		u.T.Fatalf("psql %v: %v\n%s", args, err, out)
	}
}

// migrate applies the current migrations, and creates the restricted role.
func (u *upgrade) migrate() {
	u.T.Helper()
	u.run(u.current, "", "migrate")
	u.psql("-f", filepath.Join(e2e.DeployDir, "roles.sql"), "-f", filepath.Join(e2e.DeployDir, "node.sql"))
}

// startCurrent starts a stopped node with the current binary and the restricted role.
func (u *upgrade) startCurrent(s *e2e.Server) {
	u.T.Helper()
	asNode, err := url.Parse(u.Database)
	u.RequireNoError(err)
	asNode.User = url.UserPassword("node", "test")
	s.Bin = u.current
	s.Dir = e2e.NodeFolder(u.T, e2e.WriteInstallation(u.T, u.sim, 0, upgradePolicies()), asNode.String(), u.claims)
	u.T.Cleanup(s.Kill) // before the new directory is removed
	s.Start()
}

// message returns a request for recipient n. If version is positive, it is that version of an entity.
func (u *upgrade) message(typ string, n, version int) e2e.Message {
	m := e2e.Message{Key: fmt.Sprint(typ, n, "v", version), Type: typ, Recipient: fmt.Sprint("u", n), To: e2e.AddressesFor(u.sim, "apns", n),
		Data: map[string]string{"text": "x"}}
	if typ == "routed" {
		m.To["email"] = e2e.AddressesFor(u.sim, "email", n)["email"]
	}
	if version > 0 {
		m.Entity, m.Version = "order", version
	}
	return m
}

// sendFeatures sends a route, an entity version and a type with a tenant cap to recipient n and the next two.
// It returns the notifications' IDs.
func (u *upgrade) sendFeatures(s *e2e.Server, n int) (ids []string) {
	u.T.Helper()
	for _, m := range []e2e.Message{u.message("routed", n, 0), u.message("claim_first", n+1, 1), u.message("tenant_capped", n+2, 0)} {
		ids = append(ids, s.MustSend(m, false))
	}
	return ids
}

// startLoad sends notifications of both orders to all nodes.
func (u *upgrade) startLoad() *e2e.Flood {
	f := e2e.NewFlood(u.Cluster, u.sim, "apns")
	f.Start("claim_first", 20*time.Millisecond, 1_000_000)
	f.Start("send_first", 20*time.Millisecond, 2_000_000)
	return f
}

func (u *upgrade) awaitTraffic(f *e2e.Flood) {
	u.T.Helper()
	before := f.Count("")
	testkit.Eventually(u.T, "more notifications are accepted", func() bool { return f.Count("") >= before+200 })
}

// checkSentOnce ends the load, and checks that its notifications, and those in ids, each reached the provider once.
func (u *upgrade) checkSentOnce(f *e2e.Flood, ids []string) {
	t := u.T
	t.Helper()
	f.End(t)
	u.AwaitAllFinished()

	for _, s := range f.Sent {
		ids = append(ids, s.ID)
	}
	entries, addresses := u.sim.Effects(), map[string]bool{}
	for _, b := range e2e.CheckLog(entries, u.ReadNotifications(ids)) {
		t.Error(b)
	}
	for _, e := range entries {
		if e.TookEffect {
			addresses[e.Address] = true
		}
	}
	t.Logf("%d notifications, %d provider requests, %d addresses reached", len(ids), len(entries), len(addresses))
	if len(entries) != len(ids) || len(addresses) != len(ids) {
		t.Error("messages were lost or duplicated")
	}
	u.CheckLedger()
}

// heldMessage is an accepted message whose type is paused.
type heldMessage struct {
	e2e.Message
	id    string
	pause string
}

func holdMessage(t *testing.T, s *e2e.Server, m e2e.Message) heldMessage {
	t.Helper()
	out := s.WantCommand(t, 0, "", "pause", "-type", m.Type, "-why", "test", "-json")
	var pause struct{ ID string }
	e2e.RequireNoError(t, json.Unmarshal([]byte(out), &pause))
	id := s.MustSend(m, false)
	testkit.Eventually(t, m.Key+" is held", func() bool {
		n, ok := s.GetNotification(id)
		return ok && n.Deliveries[0].Reason == notifier.ReasonPaused
	})
	return heldMessage{Message: m, id: id, pause: pause.ID}
}

// replay checks that s recognizes the message's idempotency key.
func (m heldMessage) replay(t *testing.T, s *e2e.Server) {
	t.Helper()
	if id := s.MustSend(m.Message, false); id != m.id {
		t.Errorf("replay of %s: got %s, want %s", m.Key, id, m.id)
	}
}

// resume ends the pause, and checks that the message is sent.
func (m heldMessage) resume(t *testing.T, s *e2e.Server) {
	t.Helper()
	s.WantCommand(t, 0, "", "resume", m.pause, "-why", "test")
	if n := s.AwaitFinished([]string{m.id})[0]; n.State != notifier.StateSent {
		t.Errorf("%s: got %s, want sent", m.Key, n.State)
	}
}
