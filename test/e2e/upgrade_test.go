//go:build compat

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

type oldRelease struct {
	variable    string // the environment variable that names its binary
	lockedOut   bool   // "migrate -finish" locks it out, because a later release added an upgrade level
	lacksRoutes bool   // routes and versions are refused until "migrate -finish"
}

var (
	previousRelease   = oldRelease{variable: "NOTIFIER_PREVIOUS"}
	olderRelease      = oldRelease{variable: "NOTIFIER_OLDER", lockedOut: true}
	unfinishedRelease = oldRelease{variable: "NOTIFIER_UNFINISHED", lockedOut: true, lacksRoutes: true}
)

// upgrade is a cluster of an old release, on a ledger that the release created.
type upgrade struct {
	*cluster
	oldRelease
	sim               *simulate.Server
	previous, current string // binaries
	// ownerDir is a configuration that connects as the database owner.
	ownerDir, claims string
}

func startOldRelease(t *testing.T, r oldRelease, nodes int) *upgrade {
	t.Helper()
	previous := os.Getenv(r.variable)
	if previous == "" {
		t.Fatalf(`%s must name the binary of an earlier release: run "make upgrade"`, r.variable)
	}
	u := &upgrade{oldRelease: r, cluster: &cluster{t: t, database: servertest.SharedPostgres(t).Database(t)},
		sim: startProviders(t), previous: previous, current: testkit.Binary(t), claims: servertest.SharedRedis(t).URL()}
	dir := writeInstallation(t, u.sim, 0, releasedPolicies())
	u.ownerDir = nodeFolder(t, dir, u.database, u.claims)
	u.run(u.previous, 0, "applied", "migrate")
	for range nodes {
		s := newServer(t, u.previous, nodeFolder(t, dir, u.database, u.claims))
		s.start()
		u.nodes = append(u.nodes, s)
	}
	return u
}

func releasedPolicies() map[string]string {
	return map[string]string{"claim_first": quickPolicy(notifier.OrderClaimFirst, 5), "send_first": quickPolicy(notifier.OrderSendFirst, 5)}
}

// run runs a command as the database owner and checks its exit code and output.
func (u *upgrade) run(bin string, wantCode int, wantText string, args ...string) {
	u.t.Helper()
	if stdout, stderr, code := runToExit(bin, u.ownerDir, args...); code != wantCode || !strings.Contains(stdout+stderr, wantText) {
		u.t.Fatalf("%v: got exit code %d, want %d and %q\n%s%s", args, code, wantCode, wantText, stdout, stderr)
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

func (u *upgrade) migrate() {
	u.t.Helper()
	hint := "migrate -finish"
	if u.oldRelease == previousRelease {
		hint = "" // there may be no migration to apply
	}
	u.run(u.current, 0, hint, "migrate")
	u.psql("-f", filepath.Join(deploy, "roles.sql"), "-f", filepath.Join(deploy, "node.sql"))
}

// replace restarts a node with the current binary, new policies and the restricted role.
func (u *upgrade) replace(s *server) {
	u.t.Helper()
	const common = "order: send_first\ndata: {text: {required: true}}\nexpires_after: 24h\n"
	policies, now := releasedPolicies(), time.Now().UTC()
	// With one attempt, the first failure starts the fallback.
	policies["routed"] = common + "route: first\nretry: {max_attempts: 1, max_unknown: 1}\n" +
		"channels: [{channel: apns, template: note, give_up_after: 10m}, {channel: email, template: note}]\n"
	policies["keyed"] = common + "unknown: resend_keyed\nchannels: [{channel: apns, template: note}]\n"
	policies["quiet"] = common + "channels: [{channel: apns, template: note}]\n" +
		fmt.Sprintf("quiet_hours: {from: %q, to: %q, zone: UTC}\n", now.Add(-time.Hour).Format("15:04"), now.Add(2*time.Hour).Format("15:04"))
	asNode, err := url.Parse(u.database)
	if err != nil {
		u.t.Fatal(err)
	}
	asNode.User = url.UserPassword("node", "test")
	s.stop()
	s.bin, s.dir = u.current, nodeFolder(u.t, writeInstallation(u.t, u.sim, 0, policies), asNode.String(), u.claims)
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

// startLoad sends notifications of both orders to all nodes.
func (u *upgrade) startLoad() *flood {
	f := &flood{c: u.cluster, to: func(n int) map[string][]map[string]string { return addressesFor(u.sim, "apns", n) }, stop: make(chan struct{})}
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

// The procedure in docs/operations/upgrade.md, under load, delivers every message exactly once.
func TestUpgrade_UnderLoad(t *testing.T) {
	t.Run("previous", func(t *testing.T) { testRollingUpgrade(t, previousRelease) })
	t.Run("older", func(t *testing.T) { testRollingUpgrade(t, olderRelease) })
	t.Run("unfinished", func(t *testing.T) { testRollingUpgrade(t, unfinishedRelease) })
}

func testRollingUpgrade(t *testing.T, from oldRelease) {
	u := startOldRelease(t, from, 3)
	f := u.startLoad()
	u.awaitTraffic(f)
	u.migrate()
	if from == previousRelease { // older releases cannot start on the new schema
		u.nodes[2].stop()
		u.nodes[2].start()
	}
	var ids []string
	for i, s := range u.nodes {
		u.awaitTraffic(f)
		if u.lockedOut {
			u.run(u.current, 1, "still connected", "migrate", "-finish")
		}
		u.replace(s)
		if !u.lacksRoutes { // routes and entity versions keep working while old nodes run
			ids = append(ids, s.mustSend(u.message("routed", 10+i, 0), false), s.mustSend(u.message("send_first", 20+i, 1), false))
		}
	}
	u.awaitTraffic(f)
	if u.lockedOut {
		u.run(u.current, 0, "upgrade finished", "migrate", "-finish")
		u.run(u.previous, 1, "schema", "serve")
	}
	u.run(u.current, 0, "already finished", "migrate", "-finish")
	for i, s := range u.nodes {
		ids = append(ids, s.mustSend(u.message("claim_first", i+1, 1), false))
	}
	u.awaitTraffic(f)
	u.checkSentOnce(f, ids)
}

// An old node that was frozen during "migrate -finish" sends nothing afterwards.
func TestUpgrade_FrozenNode(t *testing.T) {
	u := startOldRelease(t, unfinishedRelease, 2)
	old, current := u.nodes[0], u.nodes[1]
	signal := func(s syscall.Signal) {
		if err := old.cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	u.migrate()
	u.replace(current)
	messages := []message{u.message("quiet", 1, 0), u.message("routed", 2, 0), u.message("keyed", 3, 0),
		u.message("claim_first", 4, 2), u.message("claim_first", 4, 1)}
	for _, m := range messages {
		if _, _, err := current.post(m); err == nil || !strings.Contains(err.Error(), "503") || !strings.Contains(err.Error(), "migrate -finish") {
			t.Fatalf("%s before finishing: got %v, want a 503 that names the command", m.Key, err)
		}
	}
	// Later messages wait in sub-lanes, which the old node does not even try to lease.
	early := u.message("send_first", 6, 0)
	early.SendAt = time.Now().Add(30 * time.Minute)
	earlyID := current.mustSend(early, false)
	signal(syscall.SIGSTOP)
	u.run(u.current, 1, "still connected", "migrate", "-finish")
	u.run(u.current, 0, "upgrade finished", "migrate", "-finish", "-force")
	u.run(u.previous, 1, "schema", "serve")

	u.sim.SetFaults([]simulate.Fault{{Channel: "apns", Times: 1, Kind: simulate.FaultStatus, Status: http.StatusInternalServerError, Reason: "InternalServerError"}})
	failedHop := current.awaitFinished([]string{current.mustSend(u.message("routed", 5, 0), false)})[0].Deliveries[0].ID
	var ids []string
	for _, m := range messages {
		m.SendAt = time.Now().Add(30 * time.Minute)
		ids = append(ids, current.mustSend(m, false))
	}
	ids = append(ids, earlyID)

	// Stop the new node and make the deliveries due, so that only the old node could send them.
	current.stop()
	before := len(u.sim.Effects())
	u.psql("-c", "UPDATE later SET due = now() WHERE reason <> 'next_channel'")
	signal(syscall.SIGCONT)
	testkit.Eventually(t, "the old node fails to lease", func() bool { return strings.Contains(old.readLog(), "upgrade_this_node") })
	res, err := testkit.Client.Post(old.url()+"/v1/deliveries/"+failedHop.String()+"/redrive", "application/json", strings.NewReader(`{"why":"test"}`))
	if err != nil {
		t.Fatal(err)
	}
	if res.Body.Close(); res.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("redrive on the old node: got %s, want 503", res.Status)
	}
	if sent := u.sim.Effects()[before:]; len(sent) > 0 {
		t.Fatalf("the old node sent %+v", sent)
	}

	current.start()
	current.awaitFinished(ids[1:])
	testkit.Eventually(t, "quiet hours apply", func() bool { return u.readNotifications(ids[:1])[0].Deliveries[0].Reason == notifier.ReasonQuietHours })
	sent := u.sim.Effects()[before:]
	for _, b := range checkLog(sent, u.readNotifications(ids[1:])) {
		t.Error(b)
	}
	for _, n := range u.readNotifications(ids[1:4]) {
		if attempts := n.Deliveries[0].Attempts; n.State != notifier.StateSent || len(attempts) != 1 {
			t.Errorf("%s: got %s after %+v, want sent at the first attempt", n.Key, n.State, attempts)
		}
	}
	if len(sent) != 4 {
		t.Errorf("got %d provider requests, want the first hop, the keyed message, the newest version and the early message", len(sent))
	}
	u.checkLedger()
}

// A node of the latest release that is locked out cannot lease after a forced finish, and other nodes send its messages.
func TestUpgrade_ForcedFinish(t *testing.T) {
	from := previousRelease
	if !from.lockedOut {
		from = olderRelease
	}
	u := startOldRelease(t, from, 2)
	old, current := u.nodes[0], u.nodes[1]
	u.migrate()
	u.replace(current)
	current.stop()
	m := u.message("claim_first", 1, 0)
	m.SendAt = time.Now().Add(30 * time.Minute)
	id := old.mustSend(m, false)
	u.run(u.current, 0, "upgrade finished", "migrate", "-finish", "-force")
	u.psql("-c", "UPDATE later SET due = now()")
	testkit.Eventually(t, "the old node fails to lease", func() bool { return strings.Contains(old.readLog(), "upgrade_this_node") })
	current.start()
	if n := current.awaitFinished([]string{id})[0]; n.State != notifier.StateSent || len(u.sim.Effects()) != 1 {
		t.Errorf("got %s and %d provider requests, want sent and 1", n.State, len(u.sim.Effects()))
	}
}
