//go:build interop

package interop

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// HAProxy sends REFUSED_STREAM for requests that it has already forwarded when it
// loses its backend connection. A claim_first push must still arrive at most once.
func TestHAProxy_BackendCutCausesNoDuplicate(t *testing.T) {
	t.Parallel()
	const rounds, perRound = 3, 20
	provider, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = provider.Close() })
	backend := servertest.NewProxy(t, strings.TrimPrefix(provider.APNsURL(), "https://"))
	f := provider.Files()
	// Each round fails many requests on purpose, and the next one must not wait for a circuit breaker.
	s := startServiceWithOrder(t, notifier.OrderClaimFirst, "apns", fmt.Sprintf(
		"{key_file: %q, key_id: %s, team_id: %s, topic: %s, environment: sandbox, endpoint: %q, ca_file: %q, allow_private: true, breaker: {after: 1000}}",
		f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic, "https://"+startHAProxy(t, f, backend.Addr()), f.CAFile), "title: \"{{.name}}\"\n")
	device := func(n int) string { return fmt.Sprintf(`{"apns": [{"token": "%064x"}]}`, n+1) }

	var deliveries []notifier.DeliveryState
	for round := range rounds {
		// Send one successful push first, so that the following pushes reuse its backend connection. HAProxy
		// tells its client to retry only on a reused connection.
		provider.SetFaults(nil)
		if d := s.sendHello(fmt.Sprint("healthy-", round), device(0)); d.State != notifier.StateSent {
			t.Fatalf("round %d, healthy backend: got %+v, want sent", round, d)
		}
		want := len(provider.Effects()) + perRound
		provider.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultHang, Times: perRound}})
		for i := range perRound {
			s.enqueue(fmt.Sprintf("cut-%d-%d", round, i), device(i))
		}
		testkit.Eventually(t, "the provider has received every push", func() bool { return len(provider.Effects()) >= want })
		backend.Cut()
		for i := range perRound {
			// Repeat the request with the same idempotency key to wait for the outcome.
			var n notifier.Notification
			requestJSON(t, http.MethodPost, s.url+"/v1/notifications", "application/json", helloRequest(fmt.Sprintf("cut-%d-%d", round, i), device(i)), &n)
			deliveries = append(deliveries, n.Deliveries...)
		}
	}

	arrivals := map[string]int{}
	for _, e := range provider.Effects() {
		if e.TookEffect {
			arrivals[e.Delivery]++
		}
	}
	refused := 0
	for _, d := range deliveries {
		if n := arrivals[d.ID.String()]; n != 1 || d.State != notifier.StateUnknown || d.PossibleEffects != 1 {
			t.Errorf("%s arrived %d times and is %s with %d possible effects, want once, unknown and 1", d.ID, n, d.State, d.PossibleEffects)
		}
		if len(d.Attempts) > 0 && strings.Contains(d.Attempts[0].ProviderStatus, "REFUSED_STREAM") {
			refused++
		}
	}
	if len(deliveries) != rounds*perRound || refused == 0 {
		t.Errorf("got REFUSED_STREAM for %d of %d deliveries, want at least 1 of %d", refused, len(deliveries), rounds*perRound)
	}
}

// enqueue submits a "hello" notification without waiting for the outcome.
func (s *service) enqueue(key, to string) {
	s.t.Helper()
	resp, err := http.Post(s.url+"/v1/notifications", "application/json", strings.NewReader(helloRequest(key, to)))
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusAccepted {
		s.t.Fatalf("%s: got %s, want 202", key, resp.Status)
	}
}

const haproxyConfig = `global
  nbthread 1
  maxconn 100
defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
listen apns
  bind %s ssl crt "%s" alpn h2
  server provider %s ssl alpn h2 ca-file "%s"
`

// startHAProxy starts an HTTP/2 reverse proxy for backend and returns its address.
func startHAProxy(t *testing.T, f simulate.Files, backend string) string {
	t.Helper()
	dir, addr := t.TempDir(), testkit.FreeAddress(t)
	// HAProxy looks for the private key at the certificate's path plus ".key".
	if err := os.Symlink(f.KeyFile, f.CertFile+".key"); err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(config, fmt.Appendf(nil, haproxyConfig, addr, f.CertFile, backend, f.CAFile), 0o600); err != nil {
		t.Fatal(err)
	}
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program = "/usr/sbin/haproxy" // on Debian, only root has sbin in PATH
	}
	startProgram(t, dir, program, "-db", "-f", config)
	testkit.Eventually(t, "HAProxy is listening", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return addr
}
