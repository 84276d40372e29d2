package sms_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/sms"
)

// accountWith returns an account whose definition has the given fields besides a URL and responses.
func accountWith(t *testing.T, fields, endpoint string) sms.Config {
	t.Helper()
	return gatewayAccount(writeDefinition(t, fields+`
url: https://a.example/send?key={vars.token}
id: id
responses: [{status: 200, outcome: sent}, {status: 401, outcome: account}]`), endpoint)
}

func TestGateway_Charset(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 200, `{"id":"m1"}`)
	for _, test := range []struct{ body, charset, text, want, status, advice string }{
		{"form", "ISO-8859-1", "Grüße", "text=Gr%FC%DFe&", "200", ""},
		{"form", "latin1", "5 € ü", "text=5+%3F+%FC&", "200 with ? for characters outside ISO 8859-1", ""},
		{"form", "iso8859_15", "€", "text=%A4&", "200", ""},
		{"form", "CP1251", "я", "text=%FF&", "200", ""},
		{"form", "UTF-8", "ü", "text=%C3%BC&", "200", ""},
		{"form", "GBK", "ü", "text=%C3%BC&", "200", "gateway.yaml:1: warning: headers.Content-Type: this charset is not supported"},
		{"json", "ISO-8859-1", "ü🎉", `"text":"\u00fc\ud83c\udf89"`, "200", ""},
	} {
		c := accountWith(t, fmt.Sprintf("headers: {Content-Type: 'a/b; charset=%s'}\n%s: {to: '{to}', text: '{text}'}", test.charset, test.body), endpoint)
		res := sendAttempt(t, openWithConfig(t, c), newDelivery(t, "+15555550123", test.text), 1)
		if r := <-requests; !strings.Contains(r.body, test.want) || res.ProviderStatus != test.status {
			t.Errorf("%s: got %s and %+v, want %s", test.charset, r.body, res, test.want)
		}
		if advice := c.Advice(); len(advice) != min(len(test.advice), 1) || !strings.Contains(fmt.Sprint(advice), test.advice) {
			t.Errorf("%s: got the advice %v, want %q", test.charset, advice, test.advice)
		}
	}
}

func TestGateway_TTL(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 200, `{"id":"m1"}`)
	const body = "json: {to: '{to}', text: '{text}', ttl: '{ttl}', validity: 'PT{ttl}M'}\n"
	for _, test := range []struct {
		format string
		left   time.Duration
		want   string
	}{
		{"", -time.Hour, `"ttl":1,`},
		{"ttl: {unit: 1h}", 150 * time.Minute, `"ttl":2,"validity":"PT2M"`},
		{"ttl: {max: 1h}", 2 * time.Hour, `"ttl":3600,`},
		{"vonage", time.Second, "&ttl=20000&"},
		{"vonage", 200 * time.Hour, "&ttl=604800000&"},
	} {
		c := accountWith(t, body+test.format, endpoint)
		if test.format == "vonage" {
			c = gatewayAccount("vonage", endpoint)
		}
		d := newDelivery(t, "+15555550123", "Hi")
		d.ExpiresAt = time.Now().Add(test.left)
		sendAttempt(t, openWithConfig(t, c), d, 1)
		if r := <-requests; !strings.Contains(r.body, test.want) {
			t.Errorf("%s with %s left: got %s, want %s", test.format, test.left, r.body, test.want)
		}
	}
}

func TestGateway_CallbackSuffixAndCopiedHeader(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 200, `{"id":"m1"}`)
	for _, suffix := range []string{"&type=%d&reply=%A", "?type=%d"} {
		s := openSigning(t, accountWith(t, "headers: {Authorization: 'Bearer\u00a0\u200b{vars.token}'}\n"+
			"form: {to: '{to}', text: '{text}', url: '{receipt_url}"+suffix+"'}\nreceipts: {status: type, delivered: ['1'], failed: ['2']}", endpoint))
		sendAttempt(t, s, newDelivery(t, "+15555550123", "Hi"), 1)
		r := <-requests
		if got := r.header.Get("Authorization"); got != "Bearer "+gatewaySecret {
			t.Errorf("got the header %+q", got)
		}
		form, _ := url.ParseQuery(r.body)
		got, err := s.Receipts(strings.Replace(form.Get("url"), "%d", "1", 1), nil, nil)
		if err != nil || len(got) != 1 || got[0].State != notifier.StateDelivered {
			t.Errorf("%s: got %+v, %v", form.Get("url"), got, err)
		}
	}
}

func TestGateway_CallbackFragment(t *testing.T) {
	t.Parallel()
	endpoint, requests := startGateway(t, 200, `{"id":"m1"}`)
	c := accountWith(t, "form: {to: '{to}', text: '{text}', url: '{receipt_url}#rc=5'}\nreceipts: {status: s, delivered: [d], failed: [f]}", endpoint)
	send := func(s *sms.Sender) url.Values {
		sendAttempt(t, s, newDelivery(t, "+15555550123", "Hi"), 1)
		form, _ := url.ParseQuery((<-requests).body)
		return form
	}
	if got := send(openSigning(t, c)).Get("url"); !strings.HasPrefix(got, receiptBase+"?") || !strings.HasSuffix(got, "#rc=5") {
		t.Errorf("got the callback URL %q, want the account's with the fragment", got)
	}
	withoutPublicURL := openWithConfig(t, c)
	defer withoutPublicURL.Close()
	if form := send(withoutPublicURL); form.Has("url") {
		t.Errorf("got the callback URL %q without public_url, want no field", form.Get("url"))
	}
}

func TestGateway_ValidatesContentSettings(t *testing.T) {
	t.Parallel()
	const form, receipts = "form: {to: '{to}', text: '{text}', x: '%s'}\n", "receipts: {status: s, delivered: [d], failed: [f], max_url: 110}"
	for _, test := range []struct{ from, value, more, want string }{
		{"Example.com", "", "", ""},
		{"Müller's", "", "", ""},
		{"Example.info", "", "", "invalid sender"},
		{"Sh\u200bop", "", "", "invalid sender"},
		{"555-0100", "", "", "invalid sender"},
		{"Shop", "{receipt_url}&s=%d", receipts, ""},
		{"Shop", "{receipt_url}&" + strings.Repeat("s", 20), receipts, "this gateway allows 110"},
		{"Shop", "{receipt_url}#rc=5", receipts, ""},
		{"Shop", "{receipt_url}#" + strings.Repeat("s", 20), receipts, "this gateway allows 110"},
		{"Shop", "{receipt_url}#{to}", receipts, "followed only by constant parameters"},
		{"Shop", "{receipt_url}/%d", receipts, "followed only by constant parameters"},
		{"Shop", "{receipt_url}&to={to}", receipts, "followed only by constant parameters"},
		{"Shop", "", "ttl: {unit: 1m}", `requires a field of form with the value "{ttl}"`},
		{"Shop", "{ttl}", "ttl: {min: 1h, max: 1m}", "a max of at least min"},
	} {
		c := accountWith(t, fmt.Sprintf(form, test.value)+test.more, "")
		c.From, c.ReceiptURL = test.from, receiptBase
		if wrong := c.Validate(); len(wrong) != min(len(test.want), 1) || !strings.Contains(fmt.Sprint(wrong), test.want) {
			t.Errorf("%+v: got %v", test, wrong)
		}
	}
}
