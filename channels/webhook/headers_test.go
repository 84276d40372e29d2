package webhook

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// The endpoint receives the requests for every host, so no name is resolved.
func TestHeaders_OnlyForTheirOrigin(t *testing.T) {
	t.Parallel()
	r := startReceiver(t, func(http.ResponseWriter, *http.Request) {})
	cfg := loopbackConfig()
	cfg.Endpoint = r.URL
	cfg.Headers = map[string]map[string]string{
		"HTTPS://A.example:443/": {"authorization": "a"}, "http://b.example": {"Authorization": "b"},
		"https://bücher.example:8443": {"Authorization": "c"}, r.URL: {"Authorization": "endpoint"},
	}
	s := newSender(t, cfg)
	for url, want := range map[string]string{
		"https://a.example/hook": "a", "https://A.EXAMPLE:443?x=1": "a", "https://a.example:0443": "a", "https://a.example:/": "a",
		"http://b.example:80/hook": "b", "https://xn--bcher-kva.example:8443": "c", "https://Bücher.example:8443/x": "c",
		"http://a.example": "", "http://a.example:443": "", "https://a.example:444": "", "https://b.example": "", "https://b.example:80": "",
		"https://sub.a.example": "", "https://a.example.other.example": "", "https://other.example/https://a.example": "",
	} {
		if got := sendAttempt(t, s, newDelivery(url), 1); got.Outcome != notifier.OutcomeSent {
			t.Fatalf("%s: got %+v, want sent", url, got)
		}
		if got := r.requests[len(r.requests)-1].Header.Get("Authorization"); got != want {
			t.Errorf("%s: got the token %q, want %q", url, got, want)
		}
	}
}

func TestHeaders_RedirectsAndLookups(t *testing.T) {
	t.Parallel()
	other := startReceiver(t, func(http.ResponseWriter, *http.Request) {})
	own := startReceiver(t, func(w http.ResponseWriter, req *http.Request) {
		http.Redirect(w, req, other.URL, http.StatusTemporaryRedirect)
	})
	cfg := loopbackConfig()
	cfg.Headers = map[string]map[string]string{own.URL: {"X-Api-Key": "token"}}
	sendAttempt(t, newSender(t, cfg), newDelivery(own.URL), 1)
	for _, base := range []string{own.URL, other.URL} {
		cfg.LookupURL = base + "/{id}"
		if _, err := newSender(t, cfg).Lookup(t.Context(), newDelivery(own.URL), time.Now()); (err != nil) != (base == own.URL) {
			t.Errorf("lookup at %s: got the error %v, want one only for the redirect", base, err)
		}
	}
	if len(own.requests) != 2 || own.requests[0].Header.Get("X-Api-Key") != "token" || own.requests[1].Header.Get("X-Api-Key") != "token" {
		t.Errorf("the origin got %v, want a webhook and a lookup with the token", own.requests)
	}
	if len(other.requests) != 1 || other.requests[0].Header.Get("X-Api-Key") != "" {
		t.Errorf("the other receiver got %v, want one lookup without the token", other.requests)
	}
}

func TestHeaders_Invalid(t *testing.T) {
	t.Parallel()
	type headers = map[string]map[string]string
	const origin = "https://a.example"
	for _, c := range []struct {
		headers headers
		want    string
	}{
		{headers{"a.example": {}}, "must be an origin"},
		{headers{origin + "/hunter2": {}}, "without a path"},
		{headers{"https://u:hunter2@a.example": {}}, "credentials"},
		{headers{"https://*.example": {}}, "wildcards"},
		{headers{origin + ":0": {}}, "invalid port"},
		{headers{"http://a.example": {}}, "must use https"},
		{headers{origin: {}, origin + ":443": {}}, "origin is listed twice"},
		{headers{origin: {"X-Key": "a", "x-key": "b"}}, "x-key is listed twice"},
		{headers{origin: {"Authorization: hunter2": "a"}}, "invalid header name"},
		{headers{origin: {"X-Key": "hunter2\r\nHost: b"}}, "one line"},
		{headers{origin: {"X-Key": " "}}, "one line"},
		{headers{origin: {"Authorization": "Bearer file:token"}}, "must start the value"},
		{headers{origin: {"HOST": "a"}}, "reserved"},
		{headers{origin: {"Webhook-Signature": "a"}}, "reserved"},
		{headers{origin: {"Idempotency-Key": "a"}}, "reserved"},
		{headers{origin: {"Proxy-Authorization": "hunter2"}}, "reserved"},
	} {
		_, err := New(Config{Secrets: loopbackConfig().Secrets, Headers: c.headers})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q and no secret", c.headers, err, c.want)
		}
	}
}
