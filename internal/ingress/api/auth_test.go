package api

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// secretKey returns an API key whose secret is "nk_" followed by name.
func secretKey(name, tenant string, scopes []calls.Scope, types ...string) calls.Key {
	sum := sha256.Sum256([]byte("nk_" + name))
	return calls.Key{Name: name, Tenant: tenant, Scopes: scopes, Types: types, SHA256: hex.EncodeToString(sum[:])}
}

func withKeys(c *Config) {
	c.Metrics = promhttp.Handler()
	c.Ring = calls.NewKeyring(testKeys())
}

func testKeys() []calls.Key {
	return []calls.Key{
		secretKey("all", "shop", []calls.Scope{calls.ScopeSend, calls.ScopeRead}),
		secretKey("send", "shop", []calls.Scope{calls.ScopeSend}),
		secretKey("read", "shop", []calls.Scope{calls.ScopeRead}),
		secretKey("orders", "shop", []calls.Scope{calls.ScopeSend, calls.ScopeRead}, "order_*", "invoice"),
		secretKey("other", "bank", []calls.Scope{calls.ScopeSend, calls.ScopeRead}),
		secretKey("operate", "shop", []calls.Scope{calls.ScopeOperate}),
		{Name: "broken", Tenant: "shop", Scopes: []calls.Scope{calls.ScopeSend}, SHA256: "zz"},
	}
}

func bearerHeader(name string) []string { return []string{"Authorization", "Bearer nk_" + name} }

func TestAuth_Scopes(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys)
	first := s.doRequest("POST", "/v1/notifications", shipped, append(bearerHeader("all"), keyHeader, "k")...)
	at := first.Header().Get("Location")
	wantNotification(t, first, http.StatusAccepted)
	if s.last.Tenant != "shop" {
		t.Errorf("got tenant %q, want shop", s.last.Tenant)
	}
	for _, tc := range []struct {
		key, method, path, body string
		status                  int
		code                    notifier.Code
		field                   string
	}{
		{"send", "GET", at, "", 403, notifier.CodeForbidden, "Authorization"},
		{"send", "GET", "/v1/notifications?key=k", "", 403, notifier.CodeForbidden, "Authorization"},
		{"read", "POST", "/v1/notifications", shipped, 403, notifier.CodeForbidden, "Authorization"},
		{"operate", "GET", at, "", 403, notifier.CodeForbidden, "Authorization"},
		{"orders", "POST", "/v1/notifications", strings.Replace(shipped, "order_shipped", "login_code", 1), 403, notifier.CodeForbidden, "type"},
		{"orders", "POST", "/v1/notifications", strings.Replace(shipped, "order_shipped", "invoice2", 1), 403, notifier.CodeForbidden, "type"},
		{"other", "GET", at, "", 404, notifier.CodeNotFound, "id"},
		{"nobody", "GET", at, "", 401, notifier.CodeUnauthenticated, "Authorization"},
		{"all", "GET", "/metrics", "", 403, notifier.CodeForbidden, "Authorization"},
	} {
		w := s.doRequest(tc.method, tc.path, tc.body, append(bearerHeader(tc.key), keyHeader, "k2")...)
		wantProblem(t, w, tc.status, tc.code, tc.field)
	}
	for _, key := range []string{"read", "orders", "all"} {
		wantNotification(t, s.doRequest("GET", at, "", bearerHeader(key)...), http.StatusOK)
	}
	wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, append(bearerHeader("send"), keyHeader, "k")...), http.StatusOK)
	if w := s.doRequest("GET", "/metrics", "", bearerHeader("operate")...); w.Code != http.StatusOK {
		t.Errorf("metrics: got %d", w.Code)
	}
}

// Two tenants can use the same idempotency key independently.
func TestAuth_Tenants(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys)
	a := wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, append(bearerHeader("all"), keyHeader, "k")...), http.StatusAccepted)
	b := wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, append(bearerHeader("other"), keyHeader, "k")...), http.StatusAccepted)
	if a.ID == b.ID {
		t.Error("two tenants share a notification")
	}
	got := s.doRequest("GET", "/v1/notifications?key=k", "", bearerHeader("other")...).Body.String()
	if !strings.Contains(got, b.ID.String()) || strings.Contains(got, a.ID.String()) {
		t.Errorf("the tenant bank sees %s, want %s only", got, b.ID)
	}
}

// An API key with a type restriction cannot read other types.
func TestAuth_TypesOnRead(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys)
	body := strings.Replace(shipped, "order_shipped", "login_code", 1)
	w := s.doRequest("POST", "/v1/notifications", body, append(bearerHeader("all"), keyHeader, "k")...)
	wantProblem(t, s.doRequest("GET", w.Header().Get("Location"), "", bearerHeader("orders")...), 403, notifier.CodeForbidden, "type")
	if got := s.doRequest("GET", "/v1/notifications?key=k", "", bearerHeader("orders")...).Body.String(); got != `{"notifications":[],"next_cursor":""}` {
		t.Errorf("got %s", got)
	}
}

func TestAuth_Header(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys)
	for _, values := range [][]string{nil, {""}, {"Bearer"}, {"Bearer "}, {"Basic nk_all"}, {"nk_all"}, {"Bearer nk_all extra"}, {"Bearer nk_al"},
		{"Bearer zz"}, {"Bearer nk_all", "Bearer nk_all"}} {
		var headers []string
		for _, v := range values {
			headers = append(headers, "Authorization", v)
		}
		w := s.doRequest("GET", "/v1/notifications?key=k", "", headers...)
		wantProblem(t, w, http.StatusUnauthorized, notifier.CodeUnauthenticated, "Authorization")
		if w.Header().Get("WWW-Authenticate") != "Bearer" {
			t.Errorf("%q: got no challenge", values)
		}
	}
	for _, v := range []string{"Bearer nk_all", "bearer nk_all", "BEARER  nk_all"} {
		if got := s.doRequest("GET", "/v1/notifications?key=k", "", "Authorization", v).Code; got != http.StatusOK {
			t.Errorf("%q: got %d", v, got)
		}
	}
}

func TestHost_LoopbackOnlyWithoutKeys(t *testing.T) {
	t.Parallel()
	open, keyed := newTestAPI(), newTestAPI(withKeys)
	for _, tc := range []struct {
		host string
		ok   bool
	}{
		{"localhost", true}, {"LOCALHOST:8080", true}, {"127.0.0.1", true}, {"127.0.0.1:8080", true}, {"127.9.9.9:1", true},
		{"[::1]", true}, {"[::1]:8080", true}, {"[::ffff:127.0.0.1]:80", true},
		{"example.com", false}, {"example.com:8080", false}, {"localhost.example.com", false}, {"127.0.0.1.example.com", false},
		{"10.0.0.1", false}, {"0.0.0.0:8080", false}, {"[::]:8080", false}, {"", false}, {"2130706433", false}, {"localhost:80:80", false},
	} {
		for _, path := range []string{"/v1/notifications?key=k", "/healthz", "/none"} {
			w := open.doRequest("GET", path, "", "Host", tc.host)
			if tc.ok {
				if w.Code == http.StatusForbidden {
					t.Errorf("%q is rejected at %s", tc.host, path)
				}
				continue
			}
			wantProblem(t, w, http.StatusForbidden, notifier.CodeForbidden, "Host")
		}
		if got := keyed.doRequest("GET", "/v1/notifications?key=k", "", append(bearerHeader("read"), "Host", tc.host)...).Code; got != http.StatusOK {
			t.Errorf("with keys the host %q gets %d", tc.host, got)
		}
	}
}

func TestKey_Problems(t *testing.T) {
	t.Parallel()
	if all := secretKey("a", "b", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate}, "order_*").Problems(); all != nil {
		t.Errorf("a good key has the problems %v", all)
	}
	bad := calls.Key{Scopes: []calls.Scope{"send", "admin"}, Types: []string{"order_*", "[", ""}, SHA256: strings.Repeat("a", 63)}
	var got []string
	for _, err := range append(bad.Problems(), calls.Key{Name: "a", Tenant: "b", SHA256: strings.Repeat("a", 64)}.Problems()...) {
		var e *notifier.Error
		if !errors.As(err, &e) {
			t.Fatalf("got %v", err)
		}
		got = append(got, e.Field)
	}
	if diff := cmp.Diff([]string{"name", "tenant", "scopes[1]", "types[1]", "types[2]", "sha256", "scopes"}, got); diff != "" {
		t.Errorf("fields (-want +got):\n%s", diff)
	}
}

// After a reload, only the new API keys are valid.
func TestAuth_KeysAreReplacedWhole(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys)
	get := func(name string, headers ...string) int {
		return s.doRequest("GET", "/v1/notifications?key=none", "", append(bearerHeader(name), headers...)...).Code
	}
	if old, other := get("all"), get("new"); old != http.StatusOK || other != http.StatusUnauthorized {
		t.Errorf("before: got %d and %d, want 200 and 401", old, other)
	}
	ring := s.Handler.(*handler).cfg.Ring
	ring.Replace([]calls.Key{secretKey("new", "shop", []calls.Scope{calls.ScopeRead})})
	if old, other := get("all"), get("new"); old != http.StatusUnauthorized || other != http.StatusOK {
		t.Errorf("after: got %d and %d, want 401 and 200", old, other)
	}
	ring.Replace(nil)
	if here, away := get("x"), get("x", "Host", "example.com"); here != http.StatusUnauthorized || away != http.StatusUnauthorized {
		t.Errorf("after removing the last key: got %d and %d, want 401 for both", here, away)
	}
}
