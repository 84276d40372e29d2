package api

import (
	"net/http"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// The limits of a server and its requests.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 15 * time.Second
	writeTimeout      = 30 * time.Second
	// idleTimeout is longer than load balancers keep a connection that they do not use:
	// 60 s at AWS, 600 s at Google. Otherwise they would send a request into one that we
	// are closing, and answer it 502. Whoever comes takes the place of idle ones.
	idleTimeout    = 620 * time.Second
	maxHeaderBytes = 16 << 10
	maxStreams     = 100
	maxBodyBytes   = calls.MaxBody
	// maxInFlight bounds how many requests are worked on at once, from their
	// whole body to their answer: beyond it callers are told to come back.
	maxInFlight = 1024
	// waitGrace is the time for reading the notification and writing the
	// answer after a wait.
	waitGrace = 10 * time.Second
)

// NewServer returns a server for h with limits on time and size that a slow or
// hostile peer cannot stretch. The caller listens, serves and shuts down.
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
	watch(s, peers.ForListener())
	return s
}

// QuickServer wraps the server that [NewServer] returns.
//
// Deprecated: Use [NewServer].
type QuickServer struct {
	*http.Server
}

// NewQuickServer returns NewServer(addr, h) as a QuickServer.
//
// Deprecated: Use [NewServer].
func NewQuickServer(addr string, h http.Handler) *QuickServer {
	return &QuickServer{NewServer(addr, h)}
}
