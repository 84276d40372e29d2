package channels

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

func newCAPEM(t *testing.T, name string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	is := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
	der, err := x509.CreateCertificate(rand.Reader, is, is, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// Every certificate in a bundle is trusted, even the first one after a byte-order mark.
func TestAccountConfig_TLSOfABundleAsSaved(t *testing.T) {
	t.Parallel()
	bundle := newCAPEM(t, "one") + newCAPEM(t, "two")
	want := x509.NewCertPool()
	if !want.AppendCertsFromPEM([]byte(bundle)) {
		t.Fatal("no certificate was made")
	}
	for name, text := range map[string]string{
		"plain": bundle, "byte-order mark": "\ufeff" + bundle, "Windows": "\ufeff" + strings.ReplaceAll(bundle, "\n", "\r\n"),
		"a comment that is not UTF-8": "# Autorit\xe9\n" + bundle,
	} {
		file := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := AccountConfig{CAFile: file}.TLS()
		if err != nil || !got.RootCAs.Equal(want) {
			t.Errorf("%s: got %v, want both authorities", name, err)
		}
	}
}

// keepAliveServer is an in-memory HTTP server. If a request comes on a connection that has been idle for closesAfter,
// the server closes the connection without a response, as if the request had crossed its close.
type keepAliveServer struct {
	closesAfter           time.Duration
	connections, requests atomic.Int32
}

func (s *keepAliveServer) dial(context.Context, string, string) (net.Conn, error) {
	s.connections.Add(1)
	client, server := net.Pipe()
	go s.serve(server)
	return client, nil
}

func (s *keepAliveServer) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for {
		idleSince := time.Now()
		req, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, req.Body)
		s.requests.Add(1)
		if time.Since(idleSince) >= s.closesAfter {
			return
		}
		_, _ = io.WriteString(conn, emptyResponse)
	}
}

const emptyResponse = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"

// postForResult makes one attempt. Any response counts as sent.
func postForResult(ctx context.Context, client *http.Client, url string) Result {
	guard := &Guard{}
	req, _ := http.NewRequestWithContext(WithGuard(ctx, guard), http.MethodPost, url, strings.NewReader("{}\n"))
	req.Header.Set("Idempotency-Key", "k") // would let net/http retry on a reused connection
	resp, err := client.Do(req)
	if err != nil {
		return TransportResult(err, guard)
	}
	resp.Body.Close()
	return Result{Outcome: notifier.OutcomeSent}
}

// baseTransport returns the transport that dials for a client from NewURLClient, or from NewClient with HTTP1.
func baseTransport(client *http.Client) *http.Transport {
	base := client.Transport.(SingleShot).Base
	if transport, ok := base.(*http.Transport); ok {
		return transport
	}
	return base.(renegotiatingTransport).pool.transport
}

func TestClient_IdleConnections(t *testing.T) {
	t.Parallel()
	const apache = 4500 * time.Millisecond // five seconds, less a slow round trip
	newProviderClient := func(cfg AccountConfig) (*http.Client, error) { return NewClient(cfg, HTTP1) }
	for _, tc := range []struct {
		name                   string
		newClient              func(AccountConfig) (*http.Client, error)
		age, idle, closesAfter time.Duration
		want                   notifier.Outcome
		connections            int32
	}{
		{"URL after three seconds", NewURLClient, 0, 3 * time.Second, apache, notifier.OutcomeSent, 1},
		{"URL as Apache closes", NewURLClient, 0, apache, apache, notifier.OutcomeSent, 2},
		{"URL as Apache closes, in a renewed pool", NewURLClient, poolLifetime, apache, apache, notifier.OutcomeSent, 2},
		{"URL that closes sooner", NewURLClient, 0, time.Second, time.Second, notifier.OutcomeUnknown, 1},
		{"provider after 20 seconds", newProviderClient, 0, 20 * time.Second, time.Minute, notifier.OutcomeSent, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, err := tc.newClient(AccountConfig{})
				if err != nil {
					t.Fatal(err)
				}
				defer client.CloseIdleConnections()
				server := &keepAliveServer{closesAfter: tc.closesAfter}
				baseTransport(client).DialContext = server.dial

				time.Sleep(tc.age)
				postForResult(t.Context(), client, "http://receiver.test")
				time.Sleep(tc.idle)
				if got := postForResult(t.Context(), client, "http://receiver.test"); got.Outcome != tc.want {
					t.Errorf("got %+v, want %v", got, tc.want)
				}
				if server.requests.Load() != 2 || server.connections.Load() != tc.connections {
					t.Errorf("got %d requests on %d connections, want 2 on %d", server.requests.Load(), server.connections.Load(), tc.connections)
				}
			})
		})
	}
}
