package tunnel

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

func startProxy(t *testing.T, h http.Handler) *Proxy {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	p, err := New(server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNew_InvalidURL(t *testing.T) {
	for _, url := range []string{"proxy:3128", "socks5://u:hunter2@proxy", "http://u:hunter2@", "http://proxy:70000", "http://proxy/a.pac", "http://a,b"} {
		if _, err := New(url, nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error without the password", url, err)
		}
	}
}

func TestDialResolved(t *testing.T) {
	target := httptest.NewServer(nil)
	defer target.Close()
	const blocked, down, up = "127.0.0.2", "127.0.0.3", "127.0.0.4"
	errBlocked := errors.New("blocked")
	for name, tc := range map[string]struct {
		resolved, targets []string
		ok, blocked       bool
	}{
		"blocked":             {resolved: []string{blocked, "::ffff:" + blocked}, blocked: true},
		"next address":        {resolved: []string{"::1", blocked, down, up}, targets: []string{down + ":443", up + ":443"}, ok: true},
		"outage is transient": {resolved: []string{down, blocked}, targets: []string{down + ":443"}},
		"no address":          {},
	} {
		proxy := &tunneltest.Proxy{Routes: map[string]string{up + ":443": target.Listener.Addr().String()}}
		p := startProxy(t, proxy)
		p.lookup = func(context.Context, string, string) (ips []netip.Addr, _ error) {
			for _, ip := range tc.resolved {
				ips = append(ips, netip.MustParseAddr(ip))
			}
			return ips, nil
		}
		conn, err := p.DialResolved(t.Context(), "hooks.invalid:443", func(ip netip.Addr) error {
			if ip.String() == blocked {
				return errBlocked
			}
			return nil
		})
		if err == nil {
			conn.Close()
		}
		if (err == nil) != tc.ok || errors.Is(err, errBlocked) != tc.blocked || !slices.Equal(proxy.Targets(), tc.targets) {
			t.Errorf("%s: got %v after CONNECT to %v, want %+v", name, err, proxy.Targets(), tc)
		}
	}
}

func TestDial_BrokenProxy(t *testing.T) {
	for _, response := range []string{"", "220 ready\r\n", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\n\r\n<html>", "HTTP/1.1 302 Found\r\n\r\n"} {
		p := startProxy(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, response)
		}))
		if _, err := p.Dial(t.Context(), "provider.invalid:443"); err == nil {
			t.Errorf("%q opened a tunnel", response)
		}
	}
}

func TestDial_Cancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p := startProxy(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	if _, err := p.Dial(ctx, "provider.invalid:443"); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}
