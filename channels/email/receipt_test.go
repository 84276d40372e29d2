package email

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier"
)

// These are an account's two receipt secrets during a rotation, and an unrelated secret.
var (
	oldSecret, newSecret = testSecret("o"), testSecret("n")
	foreignSecret        = testSecret("x")
)

func testSecret(s string) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat(s, 32)))
}

func newReceiver(t *testing.T, secrets ...string) *Sender {
	t.Helper()
	s, err := New(Config{SMTP: "smtp://127.0.0.1", TLS: tlsNone, From: "a@example.com", ReceiptSecrets: secrets})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// signCallback signs a callback with the reference library of Standard Webhooks.
func signCallback(t *testing.T, secret, body string, at time.Time) http.Header {
	t.Helper()
	hook, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	signature, err := hook.Sign("evt_1", at, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	return http.Header{"Webhook-Id": {"evt_1"}, "Webhook-Timestamp": {strconv.FormatInt(at.Unix(), 10)}, "Webhook-Signature": {signature}}
}

func TestReceipts(t *testing.T) {
	t.Parallel()
	s, id := newReceiver(t, newSecret, oldSecret), testDelivery.ID
	at := time.Date(2026, 12, 1, 9, 0, 3, 0, time.UTC)
	for body, want := range map[string]notifier.Receipt{
		`"event":"delivered"`:                             {State: notifier.StateDelivered, ProviderStatus: "delivered"},
		`"event":"delivered","at":"2026-12-01T09:00:03Z"`: {State: notifier.StateDelivered, ProviderStatus: "delivered", At: at},
		`"event":"complained"`:                            {State: notifier.StateDelivered, Complaint: true, ProviderStatus: "complained"},
		`"event":"bounced","status":"5.1.1"`:              {State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "bounced 5.1.1"},
		`"event":"bounced","status":"5.1.6"`:              {State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "bounced 5.1.6"},
		`"event":"bounced","status":"5.3.4"`:              {State: notifier.StateRejected, Reason: notifier.ReasonRefused, ProviderStatus: "bounced 5.3.4"},
		`"event":"bounced","status":"4.4.7"`:              {State: notifier.StateRejected, Reason: notifier.ReasonRefused, ProviderStatus: "bounced 4.4.7"},
		`"event":"bounced"`:                               {State: notifier.StateRejected, Reason: notifier.ReasonRefused, ProviderStatus: "bounced"},
	} {
		body, want.Delivery = `{"delivery":"`+id.String()+`",`+body+`}`, id
		for _, secret := range []string{oldSecret, newSecret} {
			got, err := s.Receipts("", signCallback(t, secret, body, time.Now()), []byte(body))
			if diff := cmp.Diff([]notifier.Receipt{want}, got); err != nil || diff != "" {
				t.Errorf("%s: %v (-want +got):\n%s", body, err, diff)
			}
		}
	}
}

func TestReceipts_Refused(t *testing.T) {
	t.Parallel()
	s, now := newReceiver(t, newSecret), time.Now()
	good := `{"delivery":"` + testDelivery.ID.String() + `","event":"bounced"}`
	header := func(change func(http.Header)) http.Header {
		h := signCallback(t, newSecret, good, now)
		change(h)
		return h
	}
	const signature, timestamp = "Webhook-Signature", "Webhook-Timestamp"
	for name, tc := range map[string]struct {
		by     *Sender
		header http.Header
		body   string
		field  string
	}{
		"no secret":         {newReceiver(t), signCallback(t, newSecret, good, now), good, signature},
		"another's secret":  {s, signCallback(t, foreignSecret, good, now), good, signature},
		"another body":      {s, signCallback(t, newSecret, good, now), good + " ", signature},
		"another id":        {s, header(func(h http.Header) { h.Set("Webhook-Id", "evt_2") }), good, signature},
		"another time":      {s, header(func(h http.Header) { h.Set(timestamp, strconv.FormatInt(now.Unix()-1, 10)) }), good, signature},
		"no signature":      {s, header(func(h http.Header) { h.Del(signature) }), good, signature},
		"no id":             {s, header(func(h http.Header) { h.Del("Webhook-Id") }), good, "Webhook-Id"},
		"no time":           {s, header(func(h http.Header) { h.Del(timestamp) }), good, timestamp},
		"an old one again":  {s, signCallback(t, newSecret, good, now.Add(-6*time.Minute)), good, timestamp},
		"one from tomorrow": {s, signCallback(t, newSecret, good, now.Add(24*time.Hour)), good, timestamp},
	} {
		_, err := tc.by.Receipts("", tc.header, []byte(tc.body))
		var e *notifier.Error
		if !errors.As(err, &e) || e.Code != notifier.CodeUnauthenticated || e.Field != tc.field {
			t.Errorf("%s: got %v, want unauthenticated on %s", name, err, tc.field)
		}
	}
	for body, field := range map[string]string{
		``: "body", `[]`: "body", good + good: "body", strings.Replace(good, "event", "evnt", 1): "body",
		`{"event":"bounced"}`: "delivery", `{"delivery":"dlv_1","event":"bounced"}`: "delivery",
		strings.Replace(good, "bounced", "opened", 1):                          "event",
		strings.Replace(good, `"event"`, `"status":"550 5.1.1","event"`, 1):    "status",
		strings.Replace(good, `"event"`, `"at":"yesterday","event"`, 1):        "body",
		strings.Replace(good, `"event":"bounced"`, `"event":["delivered"]`, 1): "body",
	} {
		_, err := s.Receipts("", signCallback(t, newSecret, body, now), []byte(body))
		var e *notifier.Error
		if !errors.As(err, &e) || e.Code != notifier.CodeInvalid || e.Field != field {
			t.Errorf("%s: got %v, want invalid on %s", body, err, field)
		}
	}
}

func TestConfig_ReceiptSecrets(t *testing.T) {
	t.Parallel()
	c := Config{SMTP: "smtp://127.0.0.1", TLS: tlsNone, From: "a@example.com", ReceiptSecrets: []string{newSecret, "whsec_c2hvcnQ=", "plain"}}
	wrong := c.Validate()
	if len(wrong) != 2 || wrong[0].Field != "receipt_secrets[1]" || wrong[1].Field != "receipt_secrets[2]" || strings.Contains(wrong[1].Message, "plain") {
		t.Errorf("got %v, want the second and the third refused", wrong)
	}
}
