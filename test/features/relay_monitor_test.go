package features

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// relayPath is the whole path of an intent: an outbox, a relay, a load balancer, a server and a provider.
type relayPath struct {
	t        *testing.T
	outbox   *relaytest.Postgres
	role     *relaytest.Role
	relay    *e2e.RunningRelay
	balancer *http2Front
	server   *e2e.Server
	sim      *simulate.Server
	// want has one message for the address of each intent.
	want map[string]int
}

func relayKeyEntry(name string) string {
	return fmt.Sprintf("  - {name: %s, tenant: shop, scopes: [send, read], sha256: %s}\n", name, testkit.HashKey(name))
}

func startRelayPath(t *testing.T) *relayPath {
	p := &relayPath{t: t, outbox: relaytest.NewPostgres(t), sim: e2e.StartProviders(t), want: map[string]int{}}
	p.role = p.outbox.CreateRole()
	p.server = e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, p.sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	p.server.ReplaceInFile(t, e2e.ConfigName, "\nledger:", "\napi_keys:\n"+relayKeyEntry("old")+relayKeyEntry("new")+"ledger:")
	p.server.Client = clientWithKey("new")
	p.server.Start()
	p.balancer = startHTTP2Front(t, p.server)
	p.launchRelay("old")
	return p
}

func (p *relayPath) launchRelay(apiKey string) {
	env := []string{"NOTIFIER_RELAY_SOURCE=" + p.role.URL, "NOTIFIER_API_KEY=" + apiKey, "SSL_CERT_FILE=" + p.balancer.caFile}
	p.relay = e2e.LaunchRelayWithEnv(p.t, env, p.balancer.url)
}

func (p *relayPath) insertIntents() {
	for range 5 {
		m := e2e.NewRelayMessage(len(p.want))
		body, _ := json.Marshal(m)
		p.outbox.Publish(string(body))
		p.want[m.To.APNs[0].Token] = 1
	}
}

// awaitMonitor runs the manual's cron line until it sends a heartbeat, or until it no longer does.
func (p *relayPath) awaitMonitor(healthy bool) {
	p.t.Helper()
	testkit.Eventually(p.t, fmt.Sprint("the monitor's heartbeat is ", healthy), func() bool {
		time.Sleep(time.Second) // each run starts processes
		return p.sendsHeartbeat() == healthy
	})
}

func (p *relayPath) sendsHeartbeat() bool {
	return e2e.CountHeartbeats(p.t, "http://127.0.0.1:8091", p.relay.URL) == 1
}

func (p *relayPath) wantOneMessagePerIntent() {
	p.t.Helper()
	p.relay.AwaitNoLag()
	e2e.WantRelayed(p.t, p.server, p.sim, p.want)
	if dead := p.outbox.DeadLetters(); len(dead) > 0 {
		p.t.Errorf("got dead letters %v, want none", dead)
	}
}

// http2Front is an HTTP/2 load balancer in front of a server.
type http2Front struct {
	net.Listener
	url, caFile string
	// blocking makes it reject every request, like a firewall that does not allow the relay's address.
	blocking atomic.Bool
	// accepted counts the connections. Those up to lastDead stay open, but carry no responses.
	accepted, lastDead atomic.Int64
}

func startHTTP2Front(t *testing.T, s *e2e.Server) *http2Front {
	b := new(http2Front)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			target, _ := url.Parse(s.URL())
			r.SetURL(target)
		},
		ErrorLog: log.New(io.Discard, "", 0),
	}
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 {
			t.Errorf("the relay uses %s, want HTTP/2", r.Proto)
		}
		if b.blocking.Load() {
			http.Error(w, "Access denied", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	b.Listener = front.Listener
	front.Listener = b
	front.EnableHTTP2 = true
	front.Config.ErrorLog = proxy.ErrorLog
	front.StartTLS()
	t.Cleanup(front.Close)
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
	testkit.WriteFiles(t, dir, map[string]string{"ca.pem": string(ca)})
	b.url = front.URL
	b.caFile = filepath.Join(dir, "ca.pem")
	return b
}

func (b *http2Front) Accept() (net.Conn, error) {
	conn, err := b.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return frontConn{Conn: conn, number: b.accepted.Add(1), balancer: b}, nil
}

type frontConn struct {
	net.Conn
	number   int64
	balancer *http2Front
}

func (c frontConn) Write(data []byte) (int, error) {
	if c.number <= c.balancer.lastDead.Load() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}

// Each fault stops all messages. The manual's check must report it, and the repair must send each intent once.
func TestRelay_MonitorReportsEveryStop(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for name, fault := range map[string]struct{ cause, repair func(*relayPath) }{
		"revoked API key": {
			cause: func(p *relayPath) {
				p.server.ReplaceInFile(p.t, e2e.ConfigName, relayKeyEntry("old"), "")
				p.server.Reload(p.t)
			},
			repair: func(p *relayPath) {
				if err := p.relay.Stop(syscall.SIGTERM); err != nil {
					p.t.Error(err)
				}
				p.launchRelay("new")
			},
		},
		"blocked server": {
			cause:  func(p *relayPath) { p.balancer.blocking.Store(true) },
			repair: func(p *relayPath) { p.balancer.blocking.Store(false) },
		},
		"hidden rows": {
			cause:  func(p *relayPath) { p.role.Exec("ALTER TABLE notifier_outbox ENABLE ROW LEVEL SECURITY") },
			repair: func(p *relayPath) { p.role.Exec("CREATE POLICY relay ON notifier_outbox TO RELAY USING (true)") },
		},
		// The server receives the first requests, so the relay's retries are replays. The repair revives no connection.
		"dead connection": {
			cause:  func(p *relayPath) { p.balancer.lastDead.Store(math.MaxInt64) },
			repair: func(p *relayPath) { p.balancer.lastDead.Store(p.balancer.accepted.Load()) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startRelayPath(t)
			p.insertIntents()
			p.wantOneMessagePerIntent()
			p.awaitMonitor(true)

			fault.cause(p)
			p.insertIntents()
			p.awaitMonitor(false)

			fault.repair(p)
			p.insertIntents()
			p.awaitMonitor(true)
			p.wantOneMessagePerIntent()
		})
	}
}

func TestRelay_ServerRestartRaisesNoAlarm(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	p := startRelayPath(t)
	p.server.Stop()
	p.insertIntents()
	for stopped := time.Now(); time.Since(stopped) < 10*time.Second; time.Sleep(time.Second) {
		if !p.sendsHeartbeat() {
			t.Fatal("the monitor reported the restart")
		}
	}
	if p.relay.CountResults("pending") == 0 {
		t.Error("the relay did not notice the restart")
	}
	p.server.Start()
	p.wantOneMessagePerIntent()
	if !p.sendsHeartbeat() {
		t.Error("the monitor reports a problem after the restart")
	}
}
