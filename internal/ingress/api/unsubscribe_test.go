package api

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// fakeUnsubscriber accepts only knownLink.
type fakeUnsubscriber struct {
	done []string // the method of each Unsubscribe call
	err  error
}

const knownLink = "AbC-_9"

func (b *fakeUnsubscriber) Unsubscription(link string) (notifier.Suppression, error) {
	if link != knownLink {
		return notifier.Suppression{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such link"}
	}
	return notifier.Suppression{Address: notifier.Address{Value: "ann@example.com"}, Type: "churn_risk"}, nil
}

func (b *fakeUnsubscriber) Unsubscribe(link, how string) (notifier.Suppression, error) {
	s, err := b.Unsubscription(link)
	if err == nil && b.err == nil {
		b.done = append(b.done, how)
	}
	return s, errors.Join(err, b.err)
}

func (*fakeUnsubscriber) UnsubscribePage(acceptLanguage string) unsubscribepage.Page {
	return unsubscribepage.Catalog{}.Choose(acceptLanguage)
}

func newUnsubscribeAPI(change ...func(*Config)) (*testAPI, *fakeUnsubscriber) {
	b := &fakeUnsubscriber{}
	return newTestAPI(append(change, func(c *Config) { c.Links = b })...), b
}

// wantPage checks a page's status and text, and that it has no external resources or private data.
func wantPage(t *testing.T, w *httptest.ResponseRecorder, status int, words ...string) {
	t.Helper()
	body := w.Body.String()
	if w.Code != status || w.Header().Get("Content-Type") != "text/html; charset=utf-8" {
		t.Errorf("got %d, %s, want %d, a page", w.Code, w.Header().Get("Content-Type"), status)
	}
	for _, want := range words {
		if !strings.Contains(body, want) {
			t.Errorf("got %s\nwant %q in it", body, want)
		}
	}
	for _, not := range []string{"<script", "http://", "https://", "src=", "href=", "ann@example.com", "churn_risk", knownLink} {
		if strings.Contains(body, not) {
			t.Errorf("%q is in the page:\n%s", not, body)
		}
	}
	policy := w.Header().Get("Content-Security-Policy")
	for _, want := range []string{"default-src 'none'", "style-src 'sha256-", "form-action 'self'", "frame-ancestors 'none'", "base-uri 'none'"} {
		if !strings.Contains(policy, want) {
			t.Errorf("got the policy %q, want %s", policy, want)
		}
	}
	for name, want := range map[string]string{"Referrer-Policy": "no-referrer", "Cache-Control": "no-store", "X-Robots-Tag": "noindex", "Set-Cookie": ""} {
		if got := w.Header().Get(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestUnsubscribe_GetChangesNothing(t *testing.T) {
	t.Parallel()
	s, fake := newUnsubscribeAPI()
	for _, method := range []string{"GET", "HEAD"} {
		wantPage(t, s.doRequest(method, notifier.UnsubscribePath+knownLink, "", "Host", "notify.example.com"), http.StatusOK, `<form method="post">`, "<button", "a…@example.com")
	}
	if got := s.doRequest("PUT", notifier.UnsubscribePath+knownLink, ""); got.Code != http.StatusMethodNotAllowed {
		t.Errorf("PUT: got %d", got.Code)
	}
	if len(fake.done) != 0 {
		t.Errorf("got %q, want nothing done", fake.done)
	}
}

func TestUnsubscribe_Posts(t *testing.T) {
	t.Parallel()
	const form, multipart = "application/x-www-form-urlencoded", "multipart/form-data; boundary=b"
	for name, test := range map[string]struct{ body, contentType, how string }{
		"one click": {"List-Unsubscribe=One-Click", form, byOneClick},
		"one click, in parts": {"--b\r\nContent-Disposition: form-data; name=\"List-Unsubscribe\"\r\n\r\nOne-Click\r\n--b--\r\n",
			multipart, byOneClick},
		"nonstandard body": {"", "", byOneClick},
		"the page":         {"from=page", form, byPage},
	} {
		s, fake := newUnsubscribeAPI(withKeys)
		for range 2 {
			wantPage(t, s.doRequest("POST", notifier.UnsubscribePath+knownLink, test.body, "Content-Type", test.contentType, "Host", "notify.example.com"), http.StatusOK, "unsubscribed", "a…@example.com")
		}
		if len(fake.done) != 2 || fake.done[0] != test.how {
			t.Errorf("%s: got %q, want %q twice", name, fake.done, test.how)
		}
		if strings.Contains(s.log.String(), knownLink) {
			t.Errorf("%s: the link is in the log: %s", name, s.log)
		}
	}
}

func TestUnsubscribe_Failures(t *testing.T) {
	t.Parallel()
	s, fake := newUnsubscribeAPI()
	for _, path := range []string{"AbC-_8", "", "a/b", knownLink + "/", "%00", strings.Repeat("a", 3000)} {
		for _, method := range []string{"GET", "POST"} {
			wantPage(t, s.doRequest(method, notifier.UnsubscribePath+path, ""), http.StatusNotFound, "is not valid")
		}
	}
	wantProblem(t, s.doRequest("POST", notifier.UnsubscribePath+knownLink, strings.Repeat("a", maxForm+1)), http.StatusRequestEntityTooLarge, notifier.CodeRequestTooLarge, "body")
	for _, fault := range []error{&notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "away"}, errors.New("injected failure")} {
		fake.err = fault
		w := s.doRequest("POST", notifier.UnsubscribePath+knownLink, "")
		wantPage(t, w, http.StatusServiceUnavailable, "not unsubscribed", "try again")
		if w.Header().Get("Retry-After") == "" {
			t.Error("no Retry-After")
		}
	}
	if len(fake.done) != 0 {
		t.Errorf("got %q, want nothing done", fake.done)
	}
}

func TestUnsubscribe_WhileSendsHoldEverySlot(t *testing.T) {
	t.Parallel()
	s, _ := newUnsubscribeAPI()
	s.Handler.(*handler).slots = make(calls.Slots)
	wantPage(t, s.doRequest("POST", notifier.UnsubscribePath+knownLink, "List-Unsubscribe=One-Click"), http.StatusOK, "You are unsubscribed")
}
