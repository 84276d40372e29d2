package channels

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"

	"github.com/notifier/notifier/internal/provider/tunnel"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// ProviderDialer returns the dial function for HTTP requests to hosts that the operator
// configured. Without Proxy, it is [Dialer]. With Proxy, the proxy resolves host names, so only
// [NeverPublic] hosts can be blocked. t is the TLS configuration for an HTTPS proxy.
func (c AccountConfig) ProviderDialer(t *tls.Config) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return c.dialer(t, func(ctx context.Context, proxy *tunnel.Proxy, addr string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(addr); !c.AllowPrivate && NeverPublic(host) {
			return nil, fmt.Errorf("dial %s: %w", addr, ErrForbiddenAddress)
		}
		return proxy.Dial(ctx, addr)
	})
}

// urlDialer returns the dial function for hosts that third parties supply.
func (c AccountConfig) urlDialer(t *tls.Config) dialFunc {
	if c.Endpoint != "" {
		return c.ProviderDialer(t) // every request goes to the endpoint
	}
	return c.dialer(t, func(ctx context.Context, proxy *tunnel.Proxy, addr string) (net.Conn, error) {
		return proxy.DialResolved(ctx, addr, func(ip netip.Addr) error {
			if !c.AllowPrivate && Forbidden(ip) {
				return fmt.Errorf("dial %s: %w", ip, ErrForbiddenAddress)
			}
			return nil
		})
	})
}

// dialer returns a function that calls viaProxy, or dials directly if the account has no proxy.
// If the proxy URL is invalid, every dial fails.
func (c AccountConfig) dialer(t *tls.Config, viaProxy func(context.Context, *tunnel.Proxy, string) (net.Conn, error)) dialFunc {
	if c.Proxy == "" {
		return Dialer(c.AllowPrivate)
	}
	proxy, err := tunnel.New(c.Proxy, t)
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		if err != nil {
			return nil, err
		}
		return viaProxy(ctx, proxy, addr)
	}
}
