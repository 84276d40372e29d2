//go:build compat

package e2e

import (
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
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// upgrade is a cluster whose nodes run either the previous release or the current code.
type upgrade struct {
	*cluster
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
		cluster:  &cluster{t: t, database: servertest.SharedPostgres(t).Database(t)},
		sim:      startProviders(t),
		previous: previousBinary(t),
		current:  testkit.Binary(t),
		claims:   servertest.SharedRedis(t).URL(),
	}
	u.ownerDir = nodeFolder(t, writeInstallation(t, u.sim, 0, upgradePolicies()), u.database, u.claims)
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

// upgradePolicies returns a plain type for each order, one with a tenant cap, and one with a route.
func upgradePolicies() map[string]string {
	const (
		common = "order: send_first\ndata: {text: {required: true}}\nexpires_after: 24h\n"
		push   = "channels: [{channel: apns, template: note}]\n"
	)
	return map[string]string{
		"claim_first":   quickPolicy(notifier.OrderClaimFirst, 5),
		"send_first":    quickPolicy(notifier.OrderSendFirst, 0) + "caps: [{name: hourly-send, per: [recipient], limit: 5, window: 1h, then: suppress}]\n",
		"tenant_capped": common + push + "caps: [{name: all, scope: tenant, limit: 100, window: 1h}]\n",
		"routed":        common + "route: first\nchannels: [{channel: apns, template: note, give_up_after: 10m}, {channel: email, template: note}]\n",
	}
}

// addNode starts a node that connects as the database owner.
func (u *upgrade) addNode(bin string) *server {
	u.t.Helper()
	s := newServer(u.t, bin, nodeFolder(u.t, writeInstallation(u.t, u.sim, 0, upgradePolicies()), u.database, u.claims))
	s.start()
	u.nodes = append(u.nodes, s)
	return s
}

// run runs a command as the database owner, and checks that it succeeds and prints want.
func (u *upgrade) run(bin, want string, args ...string) {
	u.t.Helper()
	if stdout, stderr, code := runToExit(bin, u.ownerDir, args...); code != 0 || !strings.Contains(stdout, want) {
		u.t.Fatalf("%v: got exit code %d, want 0 and %q\n%s%s", args, code, want, stdout, stderr)
	}
}

func (u *upgrade) psql(args ...string) {
	u.t.Helper()
	cmd := exec.Command(servertest.Program(u.t, "psql"), append([]string{u.database, "-v", "ON_ERROR_STOP=1"}, args...)...)
	cmd.Env = append(cmd.Environ(), "NODE_PASSWORD=test")
	if out, err := cmd.CombinedOutput(); err != nil {
		u.t.Fatalf("psql %v: %v\n%s", args, err, out)
	}
}

// migrate applies the current migrations, if there are any, and creates the restricted role.
func (u *upgrade) migrate() {
	u.t.Helper()
	u.run(u.current, "", "migrate")
	u.psql("-f", filepath.Join(deploy, "roles.sql"), "-f", filepath.Join(deploy, "node.sql"))
}

// replace restarts a node with the current binary and the restricted role.
func (u *upgrade) replace(s *server) {
	u.t.Helper()
	asNode, err := url.Parse(u.database)
	u.requireNoError(err)
	asNode.User = url.UserPassword("node", "test")
	s.stop()
	s.bin = u.current
	s.dir = nodeFolder(u.t, writeInstallation(u.t, u.sim, 0, upgradePolicies()), asNode.String(), u.claims)
	u.t.Cleanup(s.kill) // before the new directory is removed
	s.start()
}

// message returns a request for recipient n. If version is positive, it is that version of an entity.
func (u *upgrade) message(typ string, n, version int) message {
	m := message{Key: fmt.Sprint(typ, n, "v", version), Type: typ, Recipient: fmt.Sprint("u", n), To: addressesFor(u.sim, "apns", n),
		Data: map[string]string{"text": "x"}}
	if typ == "routed" {
		m.To["email"] = addressesFor(u.sim, "email", n)["email"]
	}
	if version > 0 {
		m.Entity, m.Version = "order", version
	}
	return m
}

// sendFeatures sends a route, an entity version and a type with a tenant cap to recipient n and the next two.
// It returns the notifications' IDs.
func (u *upgrade) sendFeatures(s *server, n int) (ids []string) {
	u.t.Helper()
	for _, m := range []message{u.message("routed", n, 0), u.message("claim_first", n+1, 1), u.message("tenant_capped", n+2, 0)} {
		ids = append(ids, s.mustSend(m, false))
	}
	return ids
}

// startLoad sends notifications of both orders to all nodes.
func (u *upgrade) startLoad() *flood {
	f := newFlood(u.cluster, u.sim, "apns")
	f.start("claim_first", 20*time.Millisecond, 1_000_000)
	f.start("send_first", 20*time.Millisecond, 2_000_000)
	return f
}

func (u *upgrade) awaitTraffic(f *flood) {
	u.t.Helper()
	before := f.count("")
	testkit.Eventually(u.t, "more notifications are accepted", func() bool { return f.count("") >= before+200 })
}

// checkSentOnce ends the load, and checks that its notifications, and those in ids, each reached the provider once.
func (u *upgrade) checkSentOnce(f *flood, ids []string) {
	t := u.t
	t.Helper()
	f.end(t)
	u.awaitAllFinished()

	for _, s := range f.sent {
		ids = append(ids, s.id)
	}
	entries, addresses := u.sim.Effects(), map[string]bool{}
	for _, b := range checkLog(entries, u.readNotifications(ids)) {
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
	u.checkLedger()
}
