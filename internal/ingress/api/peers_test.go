package api

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/ingress/peers"
	"github.com/notifier/notifier/internal/testkit"
)

// startServer serves the API on loopback, with connection limits that change can adjust.
func startServer(t *testing.T, change func(*peers.Peers), config ...func(*Config)) (s *testAPI, addr string) {
	t.Helper()
	s = newTestAPI(config...)
	server := NewServer("", s.Handler)
	limits := peers.New()
	change(limits)
	trackConnections(server, limits)
	server.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var ended sync.WaitGroup
	ended.Go(func() { _ = server.Serve(l) })
	t.Cleanup(func() {
		_ = server.Close()
		ended.Wait()
	})
	return s, l.Addr().String()
}

func dialAndWrite(t *testing.T, addr, text string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	return c
}

const halfPost = "POST /v1/notifications HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
	"Idempotency-Key: slow\r\nContent-Length: 1000\r\n\r\n{"

// wantSendsAccepted sends n notifications in sequence and expects each to be accepted promptly.
func wantSendsAccepted(t *testing.T, addr string, n int) {
	t.Helper()
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for i := range n {
		req, err := http.NewRequest(http.MethodPost, "http://"+addr+"/v1/notifications", strings.NewReader(shipped))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Idempotency-Key", fmt.Sprint(i))
		res, err := client.Do(req)
		if err != nil {
			t.Fatalf("request %d: %v", i, err)
		}
		_ = res.Body.Close()
		if res.StatusCode != http.StatusAccepted && res.StatusCode != http.StatusOK {
			t.Fatalf("request %d: got %s, want 202, or 200 for a replay", i, res.Status)
		}
	}
}

// Slow uploads from one address do not block other requests, even if they outnumber the request
// slots.
func TestPeers_SlowUploadsBlockNoRequest(t *testing.T) {
	t.Parallel()
	const uploads = 1200
	testkit.RequireOpenFiles(t, 3*uploads) // both ends of each connection, and the files of parallel tests
	_, addr := startServer(t, func(*peers.Peers) {})
	var slow []net.Conn
	for range uploads {
		slow = append(slow, dialAndWrite(t, addr, halfPost))
	}
	wantSendsAccepted(t, addr, 50)
	for _, c := range slow {
		_, _ = io.WriteString(c, " ") // fails on evicted connections
	}
	wantSendsAccepted(t, addr, 50)
}

// An evicted upload gets a retryable 503.
func TestPeers_EvictedUploadGets503(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(ps *peers.Peers) { ps.MaxArriving = 2 })
	first := dialAndWrite(t, addr, halfPost)
	responded := make(chan string, 1)
	go func() {
		b, _ := io.ReadAll(first)
		responded <- string(b)
	}()
	for i := 0; ; i++ {
		select {
		case got := <-responded:
			if !strings.HasPrefix(got, "HTTP/1.1 503 ") || !strings.Contains(got, "Retry-After: 1\r\n") || !strings.Contains(got, `"code":"overloaded"`) {
				t.Errorf("got %q, want 503 overloaded", got)
			}
			wantSendsAccepted(t, addr, 3)
			return
		default:
			if i == 200 {
				t.Fatal("the oldest upload was not aborted")
			}
			dialAndWrite(t, addr, halfPost)
		}
	}
}

// At the per-address limit, a new connection evicts that address's oldest one that is not busy.
func TestPeers_ConnectionsOfOneAddress(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{"silent": "", "in the header": "GET /healthz HTTP/1.1\r\nX-Slow: ", "in the body": halfPost} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, addr := startServer(t, func(ps *peers.Peers) { ps.MaxPerAddress = 8 })
			first := dialAndWrite(t, addr, text)
			for range 20 {
				dialAndWrite(t, addr, text)
			}
			_ = first.SetReadDeadline(time.Now().Add(10 * time.Second))
			if b, err := io.ReadAll(first); err != nil && strings.Contains(err.Error(), "timeout") {
				t.Errorf("got %q, %v of the oldest connection, want its end", b, err)
			}
			wantSendsAccepted(t, addr, 20)
		})
	}
}

// A connection whose request is being handled is never evicted.
func TestPeers_BusyConnectionIsNotEvicted(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, func(ps *peers.Peers) { ps.MaxPerAddress = 4 })
	s.fakeEngine.hang, s.fakeEngine.began = make(chan struct{}), make(chan struct{}, 1)
	busy := make(chan error, 1)
	go func() {
		req, _ := http.NewRequest(http.MethodPost, "http://"+addr+"/v1/notifications", strings.NewReader(shipped))
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Idempotency-Key", "busy")
		res, err := http.DefaultTransport.RoundTrip(req)
		if err == nil {
			_ = res.Body.Close()
			if res.StatusCode != http.StatusAccepted {
				err = fmt.Errorf("got %s", res.Status)
			}
		}
		busy <- err
	}()
	select { // the connection can be evicted until its request has been read
	case <-s.fakeEngine.began:
	case err := <-busy:
		t.Fatalf("the request ended early: %v", err)
	}
	for range 30 {
		dialAndWrite(t, addr, "")
	}
	close(s.fakeEngine.hang)
	if err := <-busy; err != nil {
		t.Error(err)
	}
}

type addressedConn struct {
	net.Conn
	at  net.Addr
	end func()
}

func (p *addressedConn) RemoteAddr() net.Addr { return p.at }
func (p *addressedConn) Close() error {
	p.end()
	return p.Conn.Close()
}

// A connection is not evicted while its response is still in the server's buffer.
func TestPeers_ResponseIsFlushedBeforeEviction(t *testing.T) {
	t.Parallel()
	ps := peers.New()
	ps.MaxPerAddress = 1
	server := &http.Server{}
	trackConnections(server, ps)
	responded, other := &addressedConn{at: net.TCPAddrFromAddrPort(netip.MustParseAddrPort("10.0.0.1:1"))}, &addressedConn{at: net.TCPAddrFromAddrPort(netip.MustParseAddrPort("10.0.0.1:2"))}
	ended := 0
	for _, c := range []*addressedConn{responded, other} {
		a, b := net.Pipe()
		_ = b.Close()
		c.Conn, c.end = a, func() { ended++ }
	}
	req := httptest.NewRequest(http.MethodGet, "/healthz", nil)
	req = req.WithContext(server.ConnContext(req.Context(), responded))
	newTestAPI().ServeHTTP(httptest.NewRecorder(), req)
	server.ConnContext(t.Context(), other)
	if ended != 0 {
		t.Error("the connection was evicted before its response was flushed")
	}
	server.ConnState(other, http.StateClosed)
	server.ConnState(responded, http.StateIdle)
	server.ConnContext(t.Context(), other)
	if ended != 1 {
		t.Errorf("%d connections were evicted after the response was flushed, want 1", ended)
	}
}
