package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// fakeReceiver records the last receipt and returns err.
type fakeReceiver struct {
	account, url, body, signature string
	err                           error
}

func (l *fakeReceiver) Receive(_ context.Context, account, url string, header http.Header, body []byte) error {
	l.account, l.url, l.body, l.signature = account, url, string(body), header.Get("X-Twilio-Signature")
	return l.err
}

func newReceiptAPI(l *fakeReceiver, keys ...calls.Key) *testAPI {
	return newTestAPI(func(c *Config) {
		c.Receiver = l
		c.PublicURL = "https://notify.example.com/n"
		c.Ring = calls.NewKeyring(keys)
	})
}

// Receipts need no API key, and may use the public host name and any content type.
func TestReceipt(t *testing.T) {
	t.Parallel()
	key := calls.Key{Name: "k", Tenant: "shop", Scopes: []calls.Scope{calls.ScopeSend}, SHA256: strings.Repeat("ab", 32)}
	for _, keys := range [][]calls.Key{nil, {key}} {
		l := &fakeReceiver{}
		w := newReceiptAPI(l, keys...).doRequest(http.MethodPost, "/v1/receipts/sms.main?delivery=dlv_1&x=a%20b", "MessageStatus=delivered",
			"Host", "notify.example.com", "Content-Type", "application/x-www-form-urlencoded", "X-Twilio-Signature", "abc")
		if w.Code != http.StatusOK || w.Body.Len() != 0 {
			t.Errorf("%d keys: got %d %s, want 200 and nothing", len(keys), w.Code, w.Body)
		}
		want := fakeReceiver{account: "sms.main", url: "https://notify.example.com/n/v1/receipts/sms.main?delivery=dlv_1&x=a%20b", body: "MessageStatus=delivered", signature: "abc"}
		if *l != want {
			t.Errorf("got %+v, want %+v", *l, want)
		}
	}
	if got := ReceiptURL("https://notify.example.com/n", notifier.ChannelSMS, "main"); got != "https://notify.example.com/n/v1/receipts/sms.main" {
		t.Errorf("the provider is given %s", got)
	}
}

func TestReceipt_GET(t *testing.T) {
	t.Parallel()
	const path = "/v1/receipts/sms.main?t=abc&status=delivered"
	l := &fakeReceiver{}
	a := newReceiptAPI(l)
	for range maxInFlight + 1 { // each request must return its slot
		if w := a.doRequest(http.MethodGet, path, "", "Host", "notify.example.com"); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != "no-store" {
			t.Fatalf("got %d %v, want 200 with no-store", w.Code, w.Header())
		}
	}
	if want := (fakeReceiver{account: "sms.main", url: "https://notify.example.com/n" + path}); *l != want {
		t.Errorf("got %+v, want %+v", *l, want)
	}
}

func TestReceipt_Email(t *testing.T) {
	t.Parallel()
	const path = "/v1/receipts/email.main"
	l := &fakeReceiver{}
	if w := newReceiptAPI(l).doRequest(http.MethodPost, path, strings.Repeat("a", 800<<10)); w.Code != http.StatusOK || len(l.body) != 800<<10 {
		t.Errorf("large batch: got %d with %d bytes, want 200 with the whole body", w.Code, len(l.body))
	}
	wantProblem(t, newReceiptAPI(l).doRequest(http.MethodPost, path, strings.Repeat("a", maxEmailReceiptBytes+1)), 413, notifier.CodeRequestTooLarge, "body")
	l.err = &notifier.Error{Code: notifier.CodeUnauthenticated, Field: "Authorization", Message: "wrong password"}
	if got := newReceiptAPI(l).doRequest(http.MethodPost, path, "{}").Header().Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic ") {
		t.Errorf("got the challenge %q, want Basic", got)
	}
}

func TestReceipt_Rejected(t *testing.T) {
	t.Parallel()
	const path = "/v1/receipts/sms.main"
	for _, tc := range []struct {
		err    error
		status int
		code   notifier.Code
		field  string
	}{
		{&notifier.Error{Code: notifier.CodeUnauthenticated, Field: "X-Twilio-Signature", Message: "is not ours"}, 401, notifier.CodeUnauthenticated, "X-Twilio-Signature"},
		{&notifier.Error{Code: notifier.CodeInvalid, Field: "delivery", Message: "is none"}, 400, notifier.CodeInvalid, "delivery"},
		{&notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "later"}, 503, notifier.CodeLedgerUnavailable, ""},
		{context.DeadlineExceeded, 500, notifier.CodeInternal, ""},
	} {
		w := newReceiptAPI(&fakeReceiver{err: tc.err}).doRequest(http.MethodPost, path, "x")
		wantProblem(t, w, tc.status, tc.code, tc.field)
		if got := w.Header().Get("WWW-Authenticate"); tc.status == 401 && got != "Signature" {
			t.Errorf("got the challenge %q, want Signature: a key does not help", got)
		}
	}
	l := &fakeReceiver{}
	wantProblem(t, newReceiptAPI(l).doRequest(http.MethodPost, path, strings.Repeat("a", maxBodyBytes+1)), 413, notifier.CodeRequestTooLarge, "body")
	wantProblem(t, newReceiptAPI(l).doRequest(http.MethodHead, path, ""), 405, notifier.CodeInvalid, "method")
	wantProblem(t, newReceiptAPI(l).doRequest(http.MethodGet, "/v1/receipts/email.main", ""), 405, notifier.CodeInvalid, "method")
	wantProblem(t, newReceiptAPI(l).doRequest(http.MethodPost, path+"/more", "x"), 404, notifier.CodeNotFound, "path")
	if l.account != "" {
		t.Errorf("got a call for %q, want none", l.account)
	}
}
