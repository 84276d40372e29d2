package dashboard_test

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
)

// newAPIKey is an API key whose secret is its name.
func newAPIKey(name string, types []string, scopes ...calls.Scope) calls.Key {
	sum := sha256.Sum256([]byte(name))
	return calls.Key{Name: name, Tenant: calls.DefaultTenant, Scopes: scopes, Types: types, SHA256: hex.EncodeToString(sum[:])}
}

func testAPIKeys() []calls.Key {
	return []calls.Key{newAPIKey("looks", nil, calls.ScopeRead), newAPIKey("acts", nil, calls.ScopeRead, calls.ScopeOperate),
		newAPIKey("sends", nil, calls.ScopeSend), newAPIKey("digests", []string{"weekly_*"}, calls.ScopeRead, calls.ScopeOperate)}
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config(testAPIKeys()...))
	for _, path := range pagePathsOf(f) {
		s.get(t, path).wantText(t, http.StatusUnauthorized, "Sign in")
	}
	s.submitForm(t, "/attention", "", url.Values{"key": {"wrong"}}).wantText(t, http.StatusUnauthorized, "Invalid API key.")
	s.submitForm(t, "/attention", "", nil).wantText(t, http.StatusUnauthorized, "Enter an API key.")
	s.submitForm(t, "/attention", "", url.Values{"key": {"sends"}}).wantText(t, http.StatusForbidden, "This request requires the read or support scope; the API key has send.")
	if len(s.cookies) > 0 {
		t.Errorf("got the cookies %v without a key", s.cookies)
	}
	// Signing in leads to the requested page.
	s.submitForm(t, "/attention?type=weekly_digest", "", url.Values{"key": {" looks "}}).wantText(t, http.StatusOK, "Only weekly_digest is shown")
	s.submitForm(t, "/", "", nil) // signs out
	s.get(t, "/").wantText(t, http.StatusUnauthorized, "Sign in")
}

func TestSignIn_ChecksTokenAndOrigin(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config(testAPIKeys()...))
	s.do(t, http.MethodPost, "/sign-in", url.Values{"key": {"looks"}}).wantText(t, http.StatusForbidden, "The form has expired.")
	form := url.Values{"token": {s.get(t, "/").token()}, "key": {"looks"}}
	s.do(t, http.MethodPost, "/sign-in", form, "Sec-Fetch-Site", "same-site").wantText(t, http.StatusForbidden, "submitted from another site")
}

// Without TLS, a form from another site has the same headers as the dashboard's own.
func TestSignIn_HiddenOriginKeepsSession(t *testing.T) {
	t.Parallel()
	for _, origin := range []string{"null", ""} {
		s := newSite(newFake(t).config(testAPIKeys()...))
		token := s.get(t, "/").token()
		signIn := func(key string) response {
			return s.do(t, http.MethodPost, "/sign-in", url.Values{"token": {token}, "key": {key}}, "Sec-Fetch-Site", "", "Origin", origin)
		}
		for _, tab := range []string{"first", "second"} {
			if got := signIn("looks").Code; got != http.StatusSeeOther {
				t.Errorf("origin %q: got status %d in the %s tab, want 303", origin, got, tab)
			}
		}
		signIn("acts").wantText(t, http.StatusForbidden, "sign out first")
		if got := s.get(t, "/").text("footer"); !strings.Contains(got, "looks") {
			t.Errorf("origin %q: got the footer %q, want the name of the first API key", origin, got)
		}
		s.submitForm(t, "/", "", nil) // signs out
		if got := signIn("acts").Code; got != http.StatusSeeOther {
			t.Errorf("origin %q: got status %d after signing out, want 303", origin, got)
		}
	}
}

func TestSignIn_NoOpenRedirect(t *testing.T) {
	t.Parallel()
	for _, next := range []string{"https://example.com/", "//example.com", `/\example.com`, "/v1/notifications", "/assets/../../other", "javascript:alert(1)", ""} {
		s := newSite(newFake(t).config(testAPIKeys()...))
		w := s.do(t, http.MethodPost, "/sign-in", url.Values{"token": {s.get(t, "/").token()}, "next": {next}, "key": {"looks"}})
		if got := w.Header().Get("Location"); w.Code != http.StatusSeeOther || got != "/" {
			t.Errorf("%q: got %d to %q, want /", next, w.Code, got)
		}
	}
}

// A session is valid on every node until it expires or its API key is removed.
func TestSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		cfg := f.config(testAPIKeys()...)
		s := newSite(cfg)
		s.submitForm(t, "/", "", url.Values{"key": {"looks"}}).wantText(t, http.StatusOK, "No problems detected")
		other := newSite(f.config(testAPIKeys()...))
		other.cookies = s.cookies
		other.get(t, "/").wantText(t, http.StatusOK, "No problems detected")
		for _, value := range s.cookies {
			if strings.Contains(value, "looks") || strings.Contains(value, testAPIKeys()[0].SHA256) {
				t.Errorf("the cookie reveals the key: %s", value)
			}
		}
		time.Sleep(12*time.Hour - time.Second)
		s.get(t, "/").wantText(t, http.StatusOK, "No problems detected")
		time.Sleep(time.Second)
		s.get(t, "/").wantText(t, http.StatusUnauthorized, "Sign in")

		s.submitForm(t, "/", "", url.Values{"key": {"looks"}}).wantText(t, http.StatusOK, "No problems detected")
		cfg.Calls.Ring.Replace(testAPIKeys()[1:])
		s.get(t, "/").wantText(t, http.StatusUnauthorized, "Sign in")
	})
}

func TestSession_Cookie(t *testing.T) {
	t.Parallel()
	for _, tls := range []bool{false, true} {
		cfg := newFake(t).config(testAPIKeys()...)
		cfg.TLS = tls
		s := newSite(cfg)
		token := s.get(t, "/").token()
		c := s.do(t, http.MethodPost, "/sign-in", url.Values{"token": {token}, "key": {"looks"}}).Result().Cookies()[0]
		behind := s.do(t, http.MethodPost, "/sign-in", url.Values{"token": {token}, "key": {"looks"}}, "Cookie", "", "X-Forwarded-Proto", "https").Result().Cookies()[0]
		if !behind.Secure || behind.Name != c.Name {
			t.Errorf("TLS %v: got %v behind a proxy that has the TLS", tls, behind)
		}
		if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.MaxAge != 12*60*60 || c.Path != "/" || c.Domain != "" ||
			c.Secure != tls || strings.HasPrefix(c.Name, "__Host-") != tls {
			t.Errorf("TLS %v: got %v", tls, c)
		}
	}
}

// A cross-site link carries no cookie, so the page reloads itself.
func TestSignIn_FromAnotherSite(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config(testAPIKeys()...))
	s.submitForm(t, "/", "", url.Values{"key": {"looks"}})
	mine := s.cookies
	s.cookies = map[string]string{}
	w := s.do(t, http.MethodGet, "/notifications?q=a%26b", nil, "Sec-Fetch-Site", "cross-site")
	_, next, _ := strings.Cut(w.Header().Get("Refresh"), "url=")
	s.cookies = mine
	if got := s.get(t, next).Header().Get("Location"); got != "/notifications?q=a%26b" {
		t.Errorf("got to %q by %q, want the page that was asked for", got, next)
	}
}

// An API key has the same permissions as in the API.
func TestScopes(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	enter := func(name string) *site {
		s := newSite(f.config(testAPIKeys()...))
		s.submitForm(t, "/", "", url.Values{"key": {name}})
		return s
	}
	looks, acts, digests := enter("looks"), enter("acts"), enter("digests")
	for _, path := range pagePathsOf(f) {
		w := looks.get(t, path)
		if forms := strings.Count(w.Body.String(), `method="post"`); w.Code != http.StatusOK || forms != 1 { // sign-out
			t.Errorf("%s: got %d and %d forms for a read-only key", path, w.Code, forms)
		}
		acts.get(t, path).wantText(t, http.StatusOK)
	}
	looks.get(t, "/pauses").wantText(t, http.StatusOK, "requires the operate scope")
	token := looks.get(t, "/").token()
	looks.do(t, http.MethodPost, "/pauses", url.Values{"token": {token}, "form": {"pause"}, "type": {"login_code"}}).
		wantText(t, http.StatusForbidden, "This request requires the operate scope; the API key has read.")

	digests.get(t, "/notifications/"+f.notifications[0].ID.String()).wantText(t, http.StatusForbidden, "this API key cannot access this message type; allowed types: weekly_*")
	for _, path := range []string{"/", "/notifications", "/attention", "/policies"} {
		w := digests.get(t, path)
		w.wantText(t, http.StatusOK, "weekly_digest")
		if strings.Contains(w.text("main"), "order_shipped") {
			t.Errorf("%s shows other types: %s", path, w.text("main"))
		}
	}
	digests.get(t, "/fanouts").wantText(t, http.StatusOK, "No fan-outs")
	digests.get(t, "/fanouts?id="+f.fanouts[0].ID).wantText(t, http.StatusForbidden)
	digests.submitForm(t, "/pauses", "pause", url.Values{"type": {"order_shipped"}}).wantText(t, http.StatusForbidden, "this API key cannot access this message type")
	if got := f.recordedActions(); len(got) > 0 {
		t.Errorf("got %q done", got)
	}
}

// Without API keys, only loopback host names are accepted.
func TestHost(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config())
	s.do(t, http.MethodGet, "/", nil, "Host", "rebound.example.com").wantText(t, http.StatusForbidden, "accepts only loopback host names")
	s.do(t, http.MethodGet, "/", nil, "Host", "127.0.0.1:8080").wantText(t, http.StatusOK, "No problems detected")
}

func TestForms_RejectCrossSite(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	token := url.Values{"token": {s.get(t, "/pauses").token()}, "form": {"pause"}, "type": {"login_code"}}
	for name, headers := range map[string][]string{
		"another site":         {"Sec-Fetch-Site", "cross-site"},
		"a neighbour":          {"Sec-Fetch-Site", "same-site"},
		"typed":                {"Sec-Fetch-Site", "none"},
		"another site, no TLS": {"Sec-Fetch-Site", "", "Origin", "http://example.com"},
	} {
		if w := s.do(t, http.MethodPost, "/pauses", token, headers...); w.Code != http.StatusForbidden {
			t.Errorf("%s: got %d", name, w.Code)
		}
	}
	for _, wrong := range []string{"", "x"} {
		s.do(t, http.MethodPost, "/pauses", url.Values{"token": {wrong}, "form": {"pause"}, "type": {"login_code"}}).
			wantText(t, http.StatusForbidden, "The form has expired.")
	}
	s.do(t, http.MethodPost, "/policies", token).wantText(t, http.StatusBadRequest, "This page does not accept forms.")
	s.do(t, http.MethodDelete, "/pauses", nil).wantText(t, http.StatusBadRequest, "The method must be GET")
	if got := f.recordedActions(); len(got) > 0 {
		t.Errorf("got %q done", got)
	}
	for _, headers := range [][]string{{"Sec-Fetch-Site", "", "Origin", "null"}, {"Sec-Fetch-Site", "", "Origin", "http://localhost"}} {
		if w := s.do(t, http.MethodPost, "/pauses", token, headers...); w.Code != http.StatusSeeOther {
			t.Errorf("%v: got %d: %s", headers, w.Code, w.text("main"))
		}
	}
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	for _, path := range append(pagePathsOf(f), "/nothing", "/assets/style.css", "/assets/nothing") {
		h := s.get(t, path).Header()
		want := "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"
		if got := h.Get("Content-Security-Policy"); strings.TrimSuffix(got, "; frame-src 'self'") != want {
			t.Errorf("%s: got the policy %q", path, got)
		}
		if h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s: got %v", path, h)
		}
	}
	if !dashboard.New(f.config()).Serves("/") || dashboard.New(f.config()).Serves("/v1/notifications") {
		t.Error("Serves does not separate dashboard paths from API paths")
	}
}

func TestSignIn_FromSecondTab(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	browser := s.signInWith(t, supportKey)
	clear(browser.cookies)
	openTab := func(key string) filledForm { return browser.fillForm(t, "/suppressions", "", url.Values{"key": {key}}) }
	first, second, wrong, other := openTab(supportKey), openTab(supportKey), openTab("wrong"), openTab(apiKey)
	browser.submit(t, first)
	add := browser.fillForm(t, "/suppressions", "add", url.Values{"recipient": {"u_1"}})
	browser.submit(t, second).wantText(t, http.StatusOK, "No suppressions found.")
	browser.submit(t, wrong).wantText(t, http.StatusUnauthorized, "Sign in")
	browser.submit(t, add).wantText(t, http.StatusOK, "Suppression added.") // the first tab's session has survived

	copied := s.signInWith(t, supportKey)
	maps.Copy(copied.cookies, browser.cookies)
	page := browser.submit(t, other)
	copied.get(t, "/").wantText(t, http.StatusUnauthorized, "Sign in") // the replaced session has ended
	if got := page.text("footer"); !strings.Contains(got, "on-call") {
		t.Errorf("got the footer %q, want the name of the key that was entered last", got)
	}
	signOut := filledForm{"/sign-out", url.Values{"token": {page.token()}}}
	for range 2 {
		browser.submit(t, signOut).wantText(t, http.StatusOK, "Sign in")
	}
}
