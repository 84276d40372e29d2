package channels

import (
	"encoding/base64"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

func postWithNewGuard(t *testing.T, client *http.Client, url string) (*Guard, error) {
	t.Helper()
	defer client.CloseIdleConnections()
	g := new(Guard)
	req, err := http.NewRequestWithContext(WithGuard(t.Context(), g), http.MethodPost, url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.Do(req)
	if err == nil {
		resp.Body.Close()
	}
	return g, err
}

func TestProxy_Tunnel(t *testing.T) {
	t.Parallel()
	for _, protocol := range []Protocol{HTTP1, HTTP2} {
		var received atomic.Int32
		provider := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if received.Add(1); r.Header.Get("Proxy-Authorization") != "" {
				t.Error("the provider received the proxy's credentials")
			}
		}))
		provider.EnableHTTP2 = protocol == HTTP2
		provider.StartTLS()
		defer provider.Close()
		ca := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		addr := provider.Listener.Addr().String()
		handler := &tunneltest.Proxy{Routes: map[string]string{addr: addr}, Authorization: "Basic " + base64.StdEncoding.EncodeToString([]byte("u:p@ss/word"))}
		for _, proxy := range []*httptest.Server{httptest.NewServer(handler), httptest.NewTLSServer(handler)} {
			defer proxy.Close()
			for password, want := range map[string]int32{"p@ss/word": 1, "wrong": 0} {
				client, err := NewClient(AccountConfig{Proxy: strings.Replace(proxy.URL, "//", "//u:"+password+"@", 1), CAFile: ca, AllowPrivate: true}, protocol)
				if err != nil {
					t.Fatal(err)
				}
				g, err := postWithNewGuard(t, client, provider.URL)
				if got := received.Swap(0); got != want || (err == nil) != (want == 1) {
					t.Fatalf("HTTP/%d through %s: got %d requests and %v, want %d", protocol, proxy.URL, got, err, want)
				}
				if res := TransportResult(err, g); err != nil && (res.Outcome != notifier.OutcomeNotSent || !strings.Contains(res.ProviderStatus, "407")) {
					t.Errorf("HTTP/%d: got %+v, want not sent with status 407", protocol, res)
				}
			}
		}
	}
}

func TestProxy_PrivateTarget(t *testing.T) {
	t.Parallel()
	handler := new(tunneltest.Proxy)
	proxy, target := httptest.NewServer(handler), httptest.NewServer(nil)
	defer proxy.Close()
	defer target.Close()
	byName, _ := NewClient(AccountConfig{Proxy: proxy.URL}, HTTP1)
	byIP, _ := NewURLClient(AccountConfig{Proxy: proxy.URL})
	for _, client := range []*http.Client{byName, byIP} {
		if _, err := postWithNewGuard(t, client, target.URL); !errors.Is(err, ErrForbiddenAddress) || len(handler.Targets()) > 0 {
			t.Errorf("got %v after CONNECT to %v, want ErrForbiddenAddress and no CONNECT", err, handler.Targets())
		}
	}
	// A proxy on a private address is allowed, and it resolves the provider's host name itself.
	if _, err := postWithNewGuard(t, byName, "https://provider.invalid"); strings.Join(handler.Targets(), " ") != "provider.invalid:443" {
		t.Errorf("got %v after CONNECT to %v, want one CONNECT by name", err, handler.Targets())
	}
}
