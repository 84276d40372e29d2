package api

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// Server and request limits.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 15 * time.Second
	writeTimeout      = 30 * time.Second
	// idleTimeout exceeds the idle timeouts of load balancers: 60 s at AWS and 600 s at Google.
	// Otherwise they could send a request on a closing connection and return 502. New connections
	// evict idle ones, so the long timeout blocks no client.
	idleTimeout    = 620 * time.Second
	maxHeaderBytes = 16 << 10
	maxStreams     = 100
	maxBodyBytes   = calls.MaxBody
	// maxDiscardBytes limits how much of a rejected upload is read. It is several times the largest valid request.
	maxDiscardBytes = 64 << 20
	// maxInFlight limits the requests that have been read in full and await a response. Further requests get 503.
	maxInFlight = 1024
	// maxReceipts is the same limit for providers' callbacks. They wait for an unavailable ledger, so they have slots of
	// their own. All slots together fit within the connections of one load balancer (peers.MaxPerAddress).
	maxReceipts = 768
	// reservedForOptOuts is the number of further slots for SMS replies and unsubscribe links, which may never be repeated.
	// While the ledger stalls, a campaign's receipts can fill maxReceipts within seconds.
	reservedForOptOuts = 64
	// waitGrace is the time allowed for reading the notification and responding after "Prefer: wait" ends.
	waitGrace = 10 * time.Second
)

// NewServer returns a server for h with time and size limits that protect it from slow or hostile
// clients. The caller starts it and shuts it down.
func NewServer(addr string, h http.Handler) *http.Server {
	s := &http.Server{
		Addr:                         addr,
		Handler:                      h,
		ReadHeaderTimeout:            readHeaderTimeout,
		ReadTimeout:                  readTimeout,
		WriteTimeout:                 writeTimeout,
		IdleTimeout:                  idleTimeout,
		MaxHeaderBytes:               maxHeaderBytes,
		DisableGeneralOptionsHandler: true,
		HTTP2:                        &http.HTTP2Config{MaxConcurrentStreams: maxStreams},
	}
	trackConnections(s, peers.ForListener())
	return s
}

// trackConnections reports the state of the server's connections to ps.
func trackConnections(s *http.Server, ps *peers.Peers) {
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		ctx = context.WithValue(ctx, connKey{}, c)
		return context.WithValue(ctx, peerKey{}, ps.Add(c))
	}
	s.ConnState = func(c net.Conn, state http.ConnState) {
		switch state {
		case http.StateClosed, http.StateHijacked:
			ps.Remove(c)
		case http.StateIdle:
			// Mark the connection evictable only now, because the response was still buffered when the handler
			// returned.
			ps.Peer(c).SetStage(peers.Waiting)
		case http.StateActive:
			ps.Peer(c).MarkUsed()
		case http.StateNew:
		}
	}
	s.RegisterOnShutdown(ps.CloseUnused)
}

type (
	peerKey struct{}
	connKey struct{}
)

// connOf returns the connection beneath a request, or nil if the server does not track connections.
func connOf(r *http.Request) net.Conn {
	c, _ := r.Context().Value(connKey{}).(net.Conn)
	return c
}

// peerOf returns a request's connection, or nil if the server does not track connections.
func peerOf(r *http.Request) *peers.Peer {
	p, _ := r.Context().Value(peerKey{}).(*peers.Peer)
	return p
}
