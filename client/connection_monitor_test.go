package client

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedCall is a request with a deadline of one second. Its times are in milliseconds.
type scriptedCall struct {
	start, connect, respond time.Duration
	// firstUse is true if no request has used the connection before.
	firstUse bool
	// closed records whether the request retired its connection.
	closed bool
}

func (c *scriptedCall) RoundTrip(r *http.Request) (*http.Response, error) {
	c.closed = r.Close
	wait := func(milliseconds time.Duration) error {
		select {
		case <-time.After(milliseconds * time.Millisecond):
		case <-r.Context().Done():
		}
		return r.Context().Err()
	}
	trace := httptrace.ContextClientTrace(r.Context())
	trace.GetConn(r.Host)
	if err := wait(c.connect); err != nil {
		return nil, err
	}
	trace.GotConn(httptrace.GotConnInfo{Reused: !c.firstUse})
	if err := wait(c.respond); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func (c *scriptedCall) run(t *testing.T, m *connectionMonitor) {
	time.Sleep(c.start * time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://notifier.invalid", nil)
	if resp, err := m.do(&http.Client{Transport: c}, req); err == nil {
		_ = resp.Body.Close()
	}
}

func TestConnectionMonitor(t *testing.T) {
	t.Parallel()
	const never = 5000
	for name, tc := range map[string]struct {
		calls     []scriptedCall
		wantClose bool
	}{
		"timeout":                    {[]scriptedCall{{respond: never}}, true},
		"response before a timeout":  {[]scriptedCall{{}, {start: 100, respond: never}}, true},
		"response during a timeout":  {[]scriptedCall{{respond: never}, {start: 100}}, false},
		"response after a timeout":   {[]scriptedCall{{respond: never}, {start: 900, respond: 200}}, false},
		"timeout while connecting":   {[]scriptedCall{{connect: never}}, false},
		"timeout after connecting":   {[]scriptedCall{{connect: 20, firstUse: true, respond: 990}}, false},
		"shared handshake":           {[]scriptedCall{{connect: 800, firstUse: true, respond: 400}, {start: 100, connect: 700, respond: 400}}, false},
		"new connection is dead":     {[]scriptedCall{{firstUse: true, respond: never}, {start: 2000, respond: never}}, true},
		"connection already retired": {[]scriptedCall{{respond: never}, {start: 2000, respond: never}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var m connectionMonitor
				var calls sync.WaitGroup
				for _, call := range tc.calls {
					calls.Go(func() { call.run(t, &m) })
				}
				calls.Wait()
				var next scriptedCall
				next.run(t, &m)
				if next.closed != tc.wantClose {
					t.Errorf("the next request has Close = %t, want %t", next.closed, tc.wantClose)
				}
			})
		})
	}
}
