package api

import (
	"context"
	"net"
	"net/http"

	"github.com/notifier/notifier/internal/ingress/peers"
)

// trackConnections reports the state of the server's connections to ps.
func trackConnections(s *http.Server, ps *peers.Peers) {
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, peerKey{}, ps.Add(c))
	}
	s.ConnState = func(c net.Conn, state http.ConnState) {
		switch state {
		case http.StateClosed, http.StateHijacked:
			ps.Remove(c)
		case http.StateIdle:
			// Only now has the response been flushed. When the handler returned, it was still
			// buffered.
			ps.Peer(c).SetStage(peers.Waiting)
		case http.StateNew, http.StateActive:
		}
	}
}

type peerKey struct{}

// peerOf returns a request's connection, or nil if the server does not track connections.
func peerOf(r *http.Request) *peers.Peer {
	p, _ := r.Context().Value(peerKey{}).(*peers.Peer)
	return p
}
