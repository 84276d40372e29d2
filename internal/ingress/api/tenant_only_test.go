package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func tenantOnlyKey(name string, scopes ...calls.Scope) calls.Key {
	key := secretKey(name, "shop", scopes)
	key.TenantOnly = true
	return key
}

func withTenantOnlyKey(name string, scopes ...calls.Scope) func(*Config) {
	return func(c *Config) { c.Ring = calls.NewKeyring(append(testKeys(), tenantOnlyKey(name, scopes...))) }
}

func TestPauses_TenantOnly(t *testing.T) {
	t.Parallel()
	s, fake := newPauseAPI(withKeys, withTenantOnlyKey("confined", calls.ScopeOperate))
	auth := bearerHeader("confined")
	foreign := createPauseWithKey(t, s, "operate", `{"tenant":"bank"}`)
	global := createPauseWithKey(t, s, "operate", `{"channel":"email"}`)
	own := createPauseWithKey(t, s, "confined", `{"channel":"email"}`)
	if own.Tenant != "shop" {
		t.Errorf("got a pause for the tenant %q, want shop", own.Tenant)
	}
	for _, tenant := range []string{"bank", "unknown"} {
		w := s.doRequest("POST", "/v1/pauses", `{"tenant":"`+tenant+`"}`, auth...)
		if strings.Contains(w.Body.String(), "bank") {
			t.Errorf("the error names another tenant: %s", w.Body)
		}
		wantProblem(t, w, 403, notifier.CodeForbidden, "tenant")
	}
	fake.ended = fake.list
	for _, path := range []string{"/v1/pauses", "/v1/pauses?ended=true"} {
		var got struct{ Pauses []notifier.Pause }
		if err := json.Unmarshal(s.doRequest("GET", path, "", auth...).Body.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]notifier.Pause{global, own}, got.Pauses); diff != "" {
			t.Errorf("%s (-want +got):\n%s", path, diff)
		}
	}
	for id, want := range map[string]int{foreign.ID: 404, global.ID: 403, own.ID: 200} {
		fake.by = ""
		if w := s.doRequest("DELETE", pausePath+id, "", auth...); w.Code != want || (fake.by != "") != (want == 200) {
			t.Errorf("resume %s: got %d, resumed by %q; want %d", id, w.Code, fake.by, want)
		}
	}
}

func TestMetrics_Scopes(t *testing.T) {
	t.Parallel()
	s, _ := newPauseAPI(func(c *Config) {
		c.Ring = calls.NewKeyring(append(testKeys(), secretKey("scraper", "shop", []calls.Scope{calls.ScopeMetrics}),
			tenantOnlyKey("confined", calls.ScopeOperate), tenantOnlyKey("both", calls.ScopeOperate, calls.ScopeMetrics)))
		c.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("up 1\n")) })
	})
	for key, want := range map[string]int{"scraper": 200, "operate": 200, "both": 200, "confined": 403, "read": 403} {
		if got := s.doRequest("GET", "/metrics", "", bearerHeader(key)...).Code; got != want {
			t.Errorf("API key %s: got %d, want %d", key, got, want)
		}
	}
	for _, method := range []string{"GET", "POST"} {
		for _, path := range []string{"/v1/pauses", "/v1/notifications"} {
			wantProblem(t, s.doRequest(method, path, "{}", bearerHeader("scraper")...), 403, notifier.CodeForbidden, "Authorization")
		}
	}
}
