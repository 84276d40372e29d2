// Package tunneltest provides an HTTP proxy for tests.
package tunneltest

import (
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
)

// Proxy is an http.Handler that serves CONNECT requests.
type Proxy struct {
	// Routes maps each allowed target to the address to connect to. Other targets get a 502.
	Routes map[string]string
	// Authorization is the required value of the Proxy-Authorization header.
	Authorization string

	mu      sync.Mutex
	targets []string
}

// Targets returns the targets of all requests so far.
func (p *Proxy) Targets() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.targets)
}

// ServeHTTP relays one tunnel until either side closes it.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.targets = append(p.targets, r.Host)
	p.mu.Unlock()
	if r.Header.Get("Proxy-Authorization") != p.Authorization {
		w.WriteHeader(http.StatusProxyAuthRequired)
		return
	}
	if r.Method != http.MethodConnect || p.Routes[r.Host] == "" {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	server, err := net.Dial("tcp", p.Routes[r.Host])
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	_, _ = io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n")
	go func() {
		defer client.Close()
		_, _ = io.Copy(client, server)
	}()
	_, _ = io.Copy(server, client)
}
