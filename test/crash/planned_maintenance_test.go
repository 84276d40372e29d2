package crash

import (
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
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
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Two nodes and a relay go through the procedures of docs/operations/maintenance.md under traffic, with the shipped roles and
// ACL. The provider receives every message once, and none of a paused type before the resume. No callback is lost
// in the switchover, although its provider never retries.
func TestPlannedMaintenance(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	m := startMaintained(t)
	pause := m.PauseType(t, "held")
	m.AwaitPauses(t, 1)
	stopTraffic := m.startTraffic()
	defer stopTraffic()
	m.awaitTraffic()

	for _, step := range []struct {
		name      string
		run       func()
		mayReject bool
	}{
		{"switchover", m.switchOver, true},
		{"return of the old primary", m.rejoinOldPrimary, true},
		{"Postgres password rotation", m.rotatePostgresLogins, false},
		{"Redis password rotation", m.rotateRedisPassword, false},
		{"replacement of all connections", m.closeConnections, true},
		{"rolling restart", m.restartNodes, true},
	} {
		step.run()
		m.awaitTraffic()
		longest := m.takeLongestRejection()
		t.Logf("%s: a node rejected requests for at most %s", step.name, longest.Round(time.Millisecond))
		if longest > 0 && !step.mayReject {
			t.Errorf("requests were rejected during the %s", step.name)
		}
		m.AwaitPauses(t, 1)
	}
	stopTraffic()

	for _, e := range m.sim.Effects() {
		if m.types[e.Address] == "held" {
			t.Errorf("%s got a message of the paused type", e.Address)
		}
	}
	m.ResumePause(t, pause)
	m.AwaitAllFinished()
	want := map[string]int{}
	for address := range m.types {
		want[address] = 1
	}
	e2e.WantRelayed(t, m.Nodes[0], m.sim, want)
	m.CheckLedger()
	t.Logf("%d messages", len(want))
}

// maintained is an installation whose ledger and outbox have a synchronous standby.
type maintained struct {
	*e2e.Cluster
	t                *testing.T
	sim              *simulate.Server
	webhook          *e2e.SendGridWebhook
	primary, standby *servertest.Postgres
	redis            *servertest.Redis
	// secrets is the directory of the files that hold the servers' URLs.
	secrets string
	// accepted counts each node's accepted requests.
	accepted [2]atomic.Int64

	mu               sync.Mutex
	types            map[string]string // of each address's only message
	longestRejection time.Duration
}

func startMaintained(t *testing.T) *maintained {
	m := &maintained{Cluster: &e2e.Cluster{T: t}, t: t, sim: e2e.StartProviders(t), primary: servertest.NewPostgres(t), redis: servertest.NewRedis(t),
		secrets: t.TempDir(), types: map[string]string{}}
	m.Database = m.primary.URL()
	_, err := postgres.Migrate(t.Context(), m.Database)
	m.RequireNoError(err)
	m.runScripts("first", "-f", filepath.Join(e2e.DeployDir, "roles.sql"), "-f", filepath.Join(e2e.DeployDir, "node.sql"))
	e2e.ExecSQL(t, m.Database, outbox.Schema, `CREATE ROLE relay LOGIN PASSWORD 'first'`, `GRANT SELECT, UPDATE, DELETE ON notifier_outbox TO relay`)
	// Require passwords from everyone but the superuser. The standby copies the file.
	e2e.ExecSQL(t, m.Database, `DO $$ BEGIN EXECUTE format(
		$copy$COPY (VALUES ('host all,replication postgres all trust'), ('host all all all scram-sha-256')) TO %L$copy$,
		current_setting('hba_file')); END $$`, `SELECT pg_reload_conf()`)
	m.standby = e2e.StartStandby(t, m.primary, "sync")

	policies := map[string]string{}
	for typ, order := range map[string]notifier.Order{"once": notifier.OrderClaimFirst, "note": notifier.OrderSendFirst, "held": notifier.OrderSendFirst} {
		// A lease whose commit response is lost must expire within the test.
		policies[typ] = strings.Replace(e2e.QuickPolicy(order, 5), "lease: 2m", "lease: 20s", 1)
	}
	dir := e2e.WriteInstallation(t, m.sim, 0, policies)
	m.webhook = e2e.AddSendGridWebhook(t, dir)
	m.Cluster = e2e.NewCluster(t, testkit.Binary(t), dir, len(m.accepted), m.Database,
		m.writeSecret("ledger", m.postgresURL("node:first")), m.writeSecret("claims", m.redis.AsNode(t, filepath.Join(e2e.DeployDir, "redis.conf"))))

	var turn atomic.Int64
	balancer := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		node := m.Nodes[int(turn.Add(1))%len(m.Nodes)]
		r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(node.URL(), "://")
	}})
	t.Cleanup(balancer.Close)
	e2e.LaunchRelay(t, m.writeSecret("source", m.postgresURL("relay:first")), balancer.URL)
	return m
}

func (m *maintained) runScripts(password string, args ...string) {
	psql := exec.Command(servertest.Program(m.t, "psql"), append([]string{m.Database, "-v", "ON_ERROR_STOP=1"}, args...)...)
	psql.Env = append(psql.Environ(), "NODE_PASSWORD="+password)
	if out, err := psql.CombinedOutput(); err != nil {
		m.t.Fatalf("psql %v: %v\n%s", args, err, out)
	}
}

func (m *maintained) postgresURL(login string) string {
	return fmt.Sprintf("postgres://%s@%s,%s/postgres?sslmode=disable", login, m.primary.Addr(), m.standby.Addr())
}

// writeSecret writes a URL to a file, and returns the setting that refers to the file.
func (m *maintained) writeSecret(name, url string) string {
	path := filepath.Join(m.secrets, name)
	m.RequireNoError(os.WriteFile(path, []byte(url+"\n"), 0o600))
	return "file:" + path
}

// nextRecipient returns the number of a new recipient, who must get one message of the type.
func (m *maintained) nextRecipient(typ string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := len(m.types)
	m.types[e2e.NewRelayMessage(n).To.APNs[0].Token] = typ
	return n
}

// startTraffic starts one client for each node.
func (m *maintained) startTraffic() (stop func()) {
	var stopped atomic.Bool
	var clients sync.WaitGroup
	for i, node := range m.Nodes {
		clients.Go(func() {
			tick := time.Tick(20 * time.Millisecond)
			for !stopped.Load() && !m.t.Failed() {
				for _, typ := range []string{"once", "note", "held"} {
					<-tick
					m.sendUntilAccepted(node, typ)
					m.accepted[i].Add(1)
				}
			}
		})
	}
	return func() {
		stopped.Store(true)
		clients.Wait()
	}
}

// sendUntilAccepted retries a new message on one node, and records for how long the node rejected it.
func (m *maintained) sendUntilAccepted(node *e2e.Server, typ string) {
	r := e2e.NewRelayMessage(m.nextRecipient(typ))
	request := e2e.Message{Key: r.Key, Type: typ, Recipient: r.Recipient, Data: map[string]string{"text": "Hello"},
		To: map[string][]map[string]string{"apns": {{"token": r.To.APNs[0].Token}}}}
	began := time.Now()
	if _, _, err := node.Post(request); err == nil {
		return
	}
	if _, err := node.Send(request); err != nil {
		m.t.Errorf("%s was never accepted: %v", request.Key, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.longestRejection = max(m.longestRejection, time.Since(began))
}

func (m *maintained) takeLongestRejection() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := m.longestRejection
	m.longestRejection = 0
	return longest
}

// fillOutbox inserts messages of both orders for the relay.
func (m *maintained) fillOutbox() {
	conn, err := pgx.Connect(m.t.Context(), m.Database)
	m.RequireNoError(err)
	defer conn.Close(m.t.Context())
	for i := range 20 {
		typ := []string{"once", "note"}[i%2]
		r := e2e.NewRelayMessage(m.nextRecipient(typ))
		r.Type = typ
		m.RequireNoError(outbox.Insert(m.t.Context(), conn, r))
	}
}

// awaitTraffic waits until the relay and each node have handled new messages, and the nodes are healthy.
func (m *maintained) awaitTraffic() {
	m.fillOutbox()
	m.awaitSQL("the relay empties the outbox", `SELECT NOT EXISTS (SELECT FROM notifier_outbox WHERE state = 'pending')`)
	for i, node := range m.Nodes {
		before := m.accepted[i].Load()
		testkit.Eventually(m.t, "each node accepts more messages", func() bool { return m.accepted[i].Load() > before+50 })
		testkit.Eventually(m.t, "each node reports only the pause", func() bool {
			degraded, ready := node.ReadDegradedComponents()
			return ready && slices.Equal(degraded, []string{"paused"})
		})
	}
}

// awaitSQL waits until a query on the current primary returns true.
func (m *maintained) awaitSQL(what, query string) {
	conn, err := pgx.Connect(m.t.Context(), m.Database)
	m.RequireNoError(err)
	defer conn.Close(m.t.Context())
	testkit.Eventually(m.t, what, func() (ok bool) {
		m.RequireNoError(conn.QueryRow(m.t.Context(), query).Scan(&ok))
		return ok
	})
}

// switchOver promotes the standby. The old primary turns read-only, and keeps its connections.
func (m *maintained) switchOver() {
	emails := m.sendEmails(20)
	m.fillOutbox()
	e2e.ExecSQL(m.t, m.Database, `ALTER SYSTEM SET default_transaction_read_only = on`, `SELECT pg_reload_conf()`)
	m.awaitSQL("earlier transactions end", `SELECT current_setting('transaction_read_only')::bool AND NOT EXISTS (
		SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND (xact_start < pg_conf_load_time() OR backend_xid IS NOT NULL))`)
	m.awaitSQL("the standby catches up", `SELECT replay_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication`)

	var callbacks sync.WaitGroup
	defer callbacks.Wait()
	for i, n := range emails {
		callbacks.Go(func() { m.reportDelivered(m.Nodes[i%len(m.Nodes)], n) })
	}
	time.Sleep(time.Second) // the callbacks arrive while no server is writable
	m.Database = m.standby.URL()
	e2e.Promote(m.t, m.standby)
}

// sendEmails returns count emails that the provider has accepted.
func (m *maintained) sendEmails(count int) []notifier.Notification {
	messages := make([]e2e.Message, count)
	m.mu.Lock()
	for i := range messages {
		to := e2e.AddressesFor(m.sim, "email", i)
		address := to["email"][0]["address"]
		m.types[address] = "note"
		messages[i] = e2e.Message{Key: address, Type: "note", Recipient: address, To: to, Data: map[string]string{"text": "Hello"}}
	}
	m.mu.Unlock()
	return m.Nodes[0].AwaitFinished(m.Nodes[0].MustSendBatch(messages))
}

// reportDelivered posts an email's receipt only once, and checks that it is stored.
func (m *maintained) reportDelivered(node *e2e.Server, email notifier.Notification) {
	if err := m.webhook.Post(node, e2e.SendGridEvents("delivered", email)); err != nil {
		m.t.Errorf("the receipt of %s was lost: %v", email.Key, err)
		return
	}
	if n, ok := node.GetNotification(email.ID.String()); !ok || n.Deliveries[0].State != notifier.StateDelivered {
		m.t.Errorf("%s is %q after its receipt, want delivered", email.Key, n.State)
	}
}

// rejoinOldPrimary makes the first host in the URLs a synchronous standby, so that it receives the new passwords.
func (m *maintained) rejoinOldPrimary() {
	backup := m.t.TempDir()
	m.RequireNoError(m.standby.BaseBackupWith(backup, "--write-recovery-conf"))
	m.RequireNoError(m.primary.RestoreFrom(backup))
	m.awaitSQL("the old primary streams", `SELECT EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming')`)
	e2e.ExecSQL(m.t, m.Database, `ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`)
}

// rotatePostgresLogins moves the nodes to a second role, and changes the relay's password in place.
func (m *maintained) rotatePostgresLogins() {
	m.runScripts("second", "-v", "login=node_b", "-f", filepath.Join(e2e.DeployDir, "node.sql"))
	m.reloadLogin("ledger", m.postgresURL("node_b:second"))
	e2e.ExecSQL(m.t, m.Database, `ALTER ROLE node PASSWORD NULL`, `ALTER ROLE relay PASSWORD 'second'`)
	m.writeSecret("source", m.postgresURL("relay:second"))
}

func (m *maintained) rotateRedisPassword() {
	admin := m.redis.Client()
	m.RequireNoError(admin.ACLSetUser(m.t.Context(), "node", ">second").Err())
	m.reloadLogin("claims", "redis://node:second@"+m.redis.Addr()+"/0")
	m.RequireNoError(admin.ACLSetUser(m.t.Context(), "node", "resetpass", ">second").Err())
}

func (m *maintained) reloadLogin(secret, url string) {
	m.writeSecret(secret, url)
	for _, node := range m.Nodes {
		before := len(node.ReadLog())
		node.HangUp()
		testkit.Eventually(m.t, "the node takes the new login", func() bool { return strings.Contains(node.ReadLog()[before:], "login updated") })
	}
}

// closeConnections forces the nodes and the relay to log in again, which only the new passwords allow.
func (m *maintained) closeConnections() {
	e2e.ExecSQL(m.t, m.Database, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename <> 'postgres'`)
	m.RequireNoError(m.redis.Client().ClientKillByFilter(m.t.Context(), "USER", "node").Err())
}

func (m *maintained) restartNodes() {
	for _, node := range m.Nodes {
		m.fillOutbox()
		node.Stop()
		node.Start()
	}
}
