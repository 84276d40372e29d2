package api

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/ingress/peers"
)

// rawSendRequest returns a raw HTTP request that sends a notification.
func rawSendRequest(key, more, body string) string {
	return fmt.Sprintf("POST /v1/notifications HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nIdempotency-Key: %s\r\n%sContent-Length: %d\r\n\r\n%s",
		key, more, len(body), body)
}

// Pipelined, unusual and malformed requests get the right status codes.
func TestServer_RawRequests(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, raw string
		statuses  []int
	}{
		{"one", rawSendRequest("a", "", shipped), []int{202}},
		{"again", rawSendRequest("a", "", shipped) + rawSendRequest("a", "", shipped), []int{202, 200}},
		{"again, then another", rawSendRequest("a", "", shipped) + rawSendRequest("a", "", shipped) + rawSendRequest("b", "", shipped), []int{202, 200, 202}},
		{"a key, then none", rawSendRequest("a", "", shipped) + strings.Replace(rawSendRequest("b", "", shipped), "Idempotency-Key: b\r\n", "", 1), []int{202, 400}},
		{"bad JSON, then good", rawSendRequest("a", "", "{") + rawSendRequest("a", "", shipped), []int{400, 202}},
		{"with an empty line behind it", rawSendRequest("a", "", shipped) + "\r\n" + rawSendRequest("b", "", shipped), []int{202, 202}},
		{"bad JSON", rawSendRequest("a", "", "{"), []int{400}},
		{"no key", rawSendRequest("", "", shipped), []int{400}},
		{"another host", strings.Replace(rawSendRequest("a", "", shipped), "localhost", "example.com", 1), []int{403}},
		{"names in other cases", strings.Replace(rawSendRequest("a", "connection: Keep-Alive\r\nX-a_B:  c \r\n", shipped), "Idempotency-Key", "idempotency-key", 1), []int{202}},
		{"a length with a leading zero", strings.Replace(rawSendRequest("a", "", shipped), "Content-Length: ", "Content-Length: 0", 1), []int{202}},
		{"a long body", rawSendRequest("a", "", shipped+strings.Repeat(" ", 4<<10)), []int{202}},
		{"in chunks", "POST /v1/notifications HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", []int{415}},
		{"both lengths", rawSendRequest("a", "Transfer-Encoding: chunked\r\n", "0\r\n\r\n"), []int{400}},
		{"two lengths", rawSendRequest("a", "Content-Length: 3\r\n", shipped), []int{400}},
		{"a signed length", strings.Replace(rawSendRequest("a", "", shipped), "Content-Length: ", "Content-Length: +", 1), []int{400}},
		{"no length", "POST /v1/notifications HTTP/1.1\r\nHost: localhost\r\n\r\n", []int{415}},
		{"two keys", rawSendRequest("a", "Idempotency-Key: b\r\n", shipped), []int{400}},
		{"two hosts", rawSendRequest("a", "Host: b\r\n", shipped), []int{400}},
		{"no host", strings.Replace(rawSendRequest("a", "", shipped), "Host: localhost\r\n", "", 1), []int{400}},
		{"a folded header", rawSendRequest("a", "X-A: b\r\n c\r\n", shipped), []int{202}},
		{"a blank before the colon", rawSendRequest("a", "X-A : b\r\n", shipped), []int{400}},
		{"a bare line feed", rawSendRequest("a", "X-A: b\n", shipped), []int{202}},
		{"a bare carriage return", rawSendRequest("a", "X-A: b\rc\r\n", shipped), []int{400}},
		{"an expectation", rawSendRequest("a", "Expect: 100-continue\r\n", shipped), []int{100, 202}},
		{"a wait", rawSendRequest("a", "Prefer: wait=0\r\n", shipped), []int{202}},
		{"the last one", rawSendRequest("a", "Connection: close\r\n", shipped), []int{202}},
		{"HTTP/1.0", strings.Replace(rawSendRequest("a", "", shipped), "HTTP/1.1", "HTTP/1.0", 1), []int{202}},
		{"a query", strings.Replace(rawSendRequest("a", "", shipped), "notifications ", "notifications?a=b ", 1), []int{400}},
		{"another path", "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n", []int{200}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			_, addr := startServer(t, func(*peers.Peers) {})
			in := bufio.NewReader(dialAndWrite(t, addr, tc.raw))
			for i, want := range tc.statuses {
				res, err := http.ReadResponse(in, nil)
				if err != nil {
					t.Fatalf("response %d: %v", i, err)
				}
				if body, err := io.ReadAll(res.Body); err != nil || res.StatusCode != want {
					t.Errorf("response %d: got %s %s, %v; want %d", i, res.Status, body, err, want)
				}
			}
		})
	}
}

// A request that arrives in fragments is served, as is the next one on the connection.
func TestServer_FragmentedRequests(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, func(*peers.Peers) {})
	text := rawSendRequest("a", "", shipped)
	for at := 1; at < len(text); at += 97 {
		c := dialAndWrite(t, addr, text+text[:at])
		in := bufio.NewReader(c)
		for _, rest := range []string{text[at:], ""} {
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatalf("cut at byte %d: %v", at, err)
			}
			if _, err := io.Copy(io.Discard, res.Body); err != nil || res.StatusCode/100 != 2 {
				t.Fatalf("cut at byte %d: got %s, %v; want a success", at, res.Status, err)
			}
			if _, err := io.WriteString(c, rest); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// Shutdown completes requests in flight and closes idle connections.
func TestServer_Shutdown(t *testing.T) {
	t.Parallel()
	s := newTestAPI()
	s.fakeEngine.hang, s.fakeEngine.began = make(chan struct{}), make(chan struct{})
	server := NewServer("", s.Handler)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 2)
	go func() { ended <- server.Serve(l) }()
	busy := dialAndWrite(t, l.Addr().String(), rawSendRequest("a", "", shipped))
	<-s.fakeEngine.began
	idle := dialAndWrite(t, l.Addr().String(), rawSendRequest("b", "", "{"))
	if _, err := http.ReadResponse(bufio.NewReader(idle), nil); err != nil {
		t.Fatal(err)
	}
	server.SetKeepAlivesEnabled(false)
	if _, err := io.Copy(io.Discard, idle); err != nil {
		t.Errorf("an idle connection ends with %v, want its end", err)
	}
	late := dialAndWrite(t, l.Addr().String(), rawSendRequest("c", "", "{"))
	if b, err := io.ReadAll(late); err != nil || !strings.Contains(string(b), "\r\nConnection: close\r\n") {
		t.Errorf("late request: got %q, %v; want a response with Connection: close", b, err)
	}
	short, cancel := context.WithCancel(t.Context())
	cancel()
	if err := server.Shutdown(short); err == nil {
		t.Error("Shutdown returned with a request in flight")
	}
	go func() { ended <- server.Shutdown(t.Context()) }()
	close(s.fakeEngine.hang)
	if b, err := io.ReadAll(busy); err != nil || !strings.HasPrefix(string(b), "HTTP/1.1 202 ") || !strings.Contains(string(b), "\r\nConnection: close\r\n") {
		t.Errorf("request in flight: got %q, %v; want 202 with Connection: close", b, err)
	}
	for range 2 {
		select {
		case err := <-ended:
			if err != nil && err != http.ErrServerClosed {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Fatal("the server did not end")
		}
	}
}
