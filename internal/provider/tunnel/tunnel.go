// Package tunnel opens TCP connections through an HTTP proxy with CONNECT.
//
// A tunnel is established while dialing, before any request is written, so its failure proves
// that nothing was sent. The proxy support in net/http is not used because it cannot tunnel to a
// checked IP address, and it lets the proxy forward and retry plain HTTP requests.
package tunnel

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/text/serverurl"
)

const (
	timeout          = 10 * time.Second
	maxResponseBytes = 64 << 10
)

// Proxy is an HTTP proxy. It is safe for concurrent use.
type Proxy struct {
	addr   string
	header http.Header
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// New returns the proxy at rawURL. t is the TLS configuration for an https proxy, and may be nil. Errors omit the URL,
// which may contain a password.
func New(rawURL string, t *tls.Config) (*Proxy, error) {
	invalid := errors.New("invalid proxy URL: must be http://host:port or https://host:port, optionally with user:password@ before the host")
	u, err := serverurl.Parse(rawURL)
	if _, ok := errors.AsType[*serverurl.OptionError](err); ok {
		return nil, fmt.Errorf("a proxy URL %w", err)
	}
	if err != nil || len(u.Hosts) != 1 {
		return nil, invalid
	}
	server := url.URL{Host: u.Hosts[0]}
	defaultPort := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	if defaultPort == "" || server.Hostname() == "" || !serverurl.PortExists(server.Port()) {
		return nil, invalid
	}
	p := &Proxy{
		addr:   net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), defaultPort)),
		header: http.Header{"User-Agent": {"notifier"}},
		dial:   new(net.Dialer).DialContext,
		lookup: net.DefaultResolver.LookupNetIP,
	}
	if u.Scheme == "https" {
		// Clone t, because an http.Transport that shares it may add HTTP/2 to its protocols.
		p.dial = (&tls.Dialer{Config: t.Clone()}).DialContext
	}
	if u.User != nil {
		password, _ := u.User.Password()
		p.header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password)))
	}
	return p, nil
}

// Dial opens a tunnel to addr (host:port). The proxy resolves the host.
func (p *Proxy) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := p.dial(ctx, "tcp", p.addr)
	if err != nil {
		return nil, fmt.Errorf("connect to proxy: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	if err = p.connect(conn, addr); !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("proxy CONNECT %s: %w", addr, err)
	}
	return conn, nil
}

// DialResolved resolves addr locally and opens a tunnel to an IP address that passes check. The
// proxy never resolves the name, which prevents DNS rebinding. An error from check is returned
// only if no address passes.
func (p *Proxy) DialResolved(ctx context.Context, addr string, check func(netip.Addr) error) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	resolved, err := p.lookup(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	var allowed []netip.Addr
	lastErr := fmt.Errorf("%s has no IP address", host)
	for _, ip := range resolved {
		ip = ip.Unmap()
		if err := check(ip); err != nil {
			lastErr = err
			continue
		}
		allowed = append(allowed, ip)
	}
	// The resolver's order reflects this host's routes, not the proxy's, so try IPv4 first.
	slices.SortStableFunc(allowed, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	for i, ip := range allowed {
		// Leave time for the next address in case this one does not respond.
		attempt, cancel := context.WithTimeout(ctx, timeout/time.Duration(min(len(allowed)-i, 2)))
		conn, err := p.Dial(attempt, net.JoinHostPort(ip.String(), port))
		cancel()
		if err == nil || ctx.Err() != nil {
			return conn, err
		}
		lastErr = err
	}
	return nil, lastErr
}

// connect performs the CONNECT exchange (RFC 9110 section 9.3.6).
func (p *Proxy) connect(conn net.Conn, addr string) error {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: p.header}
	if err := req.Write(conn); err != nil {
		return err
	}
	r := bufio.NewReader(io.LimitReader(conn, maxResponseBytes))
	// Do not close the response body, because that would read from the tunnel.
	resp, err := http.ReadResponse(r, req)
	switch {
	case err != nil:
		return err
	case resp.StatusCode/100 != 2:
		return fmt.Errorf("%d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	case r.Buffered() > 0:
		// The target cannot have sent these bytes, because in HTTP and TLS the client writes first.
		return errors.New("unexpected data after the response; check that the server is a proxy")
	}
	return nil
}
