package channels

import (
	"net/http"
	"sync"
	"testing"
)

// After LeaveConnection, a connection takes no new requests but finishes those in flight. A second call does not
// affect the replacement connection.
func TestGuard_LeaveConnection(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	arrived := make(chan struct{}, 8)
	s, c := startServer(t, HTTP2, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			arrived <- struct{}{}
			<-release
		}
	})
	var slow sync.WaitGroup
	for range cap(arrived) {
		slow.Go(func() {
			if err := sendRequest(t.Context(), t, c, &Guard{}, s.URL+"/slow", "{}", nil); err != nil {
				t.Errorf("a call under way: %v", err)
			}
		})
	}
	for range cap(arrived) {
		<-arrived
	}
	call := func(wantConns int32) *Guard {
		t.Helper()
		g := &Guard{}
		if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err != nil {
			t.Fatal(err)
		}
		if got := s.conns.Load(); got != wantConns {
			t.Fatalf("got %d connections, want %d", got, wantConns)
		}
		return g
	}
	first, second := call(1), call(1)
	first.LeaveConnection()
	call(2)
	second.LeaveConnection()
	call(2).LeaveConnection() // no call is in flight on this connection
	call(3)
	close(release)
	slow.Wait()
	(&Guard{}).LeaveConnection() // a call that had no connection
}

// Calls that start while a connection is being retired each arrive exactly once.
func TestGuard_LeaveConnectionConcurrently(t *testing.T) {
	t.Parallel()
	s, c := startServer(t, HTTP2, respondOK)
	const calls = 300
	var wg sync.WaitGroup
	for i := range calls {
		wg.Go(func() {
			g := &Guard{}
			if err := sendRequest(t.Context(), t, c, g, s.URL, "{}", nil); err != nil || g.HiddenResend() {
				t.Errorf("call %d: %v, sent again: %v", i, err, g.HiddenResend())
			}
			if i%10 == 0 {
				g.LeaveConnection()
			}
		})
	}
	wg.Wait()
	if n := s.whole.Load(); n != calls {
		t.Errorf("the server has %d requests, want %d", n, calls)
	}
}
