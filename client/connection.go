package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync/atomic"
)

// connectionMonitor retires the connection to one server if it appears to be dead.
//
// A timeout leaves an HTTP/2 connection in the transport's pool, even if the connection is dead. The next request
// therefore sets Close, which retires its connection but lets the other requests on it finish. HTTP/2 pings would
// require changing the transport, which belongs to the program.
//
// A timeout is ignored if a response arrived or a connection was opened during the request. With a short deadline,
// each new connection's handshake would otherwise cause the timeout that retires it.
type connectionMonitor struct {
	// activity counts responses and new connections.
	activity atomic.Uint64
	// suspect is true if the next request must retire its connection.
	suspect atomic.Bool
}

// do sends req with hc, and returns once the response's headers have arrived.
func (m *connectionMonitor) do(hc *http.Client, req *http.Request) (*http.Response, error) {
	var connecting atomic.Bool
	req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(conn httptrace.GotConnInfo) {
			connecting.Store(false)
			if !conn.Reused {
				m.recordActivity()
			}
		},
	}))
	req.Close = m.suspect.Swap(false)
	before := m.activity.Load()
	resp, err := hc.Do(req)
	if err == nil {
		m.recordActivity()
		return resp, nil
	}
	timedOut := os.IsTimeout(err) || errors.Is(req.Context().Err(), context.DeadlineExceeded)
	leftInPool := !connecting.Load() && !req.Close
	if timedOut && leftInPool && m.activity.Load() == before {
		m.suspect.Store(true)
	}
	return nil, err
}

func (m *connectionMonitor) recordActivity() {
	m.activity.Add(1)
	m.suspect.Store(false)
}
