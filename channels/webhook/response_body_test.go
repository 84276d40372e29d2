package webhook

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func respondWith(t *testing.T, status int, body string) *receiver {
	t.Helper()
	return startReceiver(t, func(w http.ResponseWriter, req *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, strings.ReplaceAll(body, "SIGNATURE", req.Header.Get("Webhook-Signature")))
	})
}

func TestSender_ShowsErrorResponse(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status     int
		body, want string
		change     func(*notifier.Delivery)
	}{
		"JSON":               {422, "{\n  \"error\": \"no amount\"\n}\n", `422 { "error": "no amount" }`, nil},
		"empty":              {503, "", "503", nil},
		"control characters": {500, "a\x1b[2Jb\x00c\xff\u202ed", "500 a [2Jb c? d", nil},
		"long":               {500, "x" + strings.Repeat("é", 1<<16), "500 x" + strings.Repeat("é", 97), nil},
		"token":              {401, "bad token abcdefgh/12345678", "401 bad token …", nil},
		"escaped token":      {401, `"abcdefgh\/12345678"`, `401 "…\/…"`, nil},
		"token at the limit": {401, strings.Repeat("x", 190) + "abcdefgh/12345678", "401 " + strings.Repeat("x", 190) + "…", nil},
		"password":           {401, "wrong password hunter2", "401 wrong password …", nil},
		"URL":                {404, "no /hooks/T0/s3cr3t, key q1w2", "404 no …, key …", nil},
		"signature":          {400, "got SIGNATURE", "400 got … …", nil},
		"success":            {200, "thanks", "200", nil},
		"suppression":        {410, "Ann has left", "410", nil},
		"secret data":        {400, "bad code 123456", "400", func(d *notifier.Delivery) { d.Terms.Secret = true }},
		"event webhook":      {400, "bad recipient", "400", func(d *notifier.Delivery) { d.ID = notifier.DeliveryID{} }},
	} {
		r, cfg := respondWith(t, c.status, c.body), loopbackConfig()
		cfg.Headers = map[string]map[string]string{r.URL: {"X-Token": "Token abcdefgh/12345678", "Authorization": "Basic YW5uOmh1bnRlcjI="}}
		d := newDelivery(r.URL + "/hooks/T0/s3cr3t?key=q1w2")
		if c.change != nil {
			c.change(d)
		}
		if got := sendAttempt(t, newSender(t, cfg), d, 1).ProviderStatus; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSender_SuccessBody(t *testing.T) {
	t.Parallel()
	const ok = `{"ok": true}`
	for _, c := range []struct {
		success, body string
		want          notifier.Outcome
	}{
		{ok, `{"ts": [1], "ok":true}`, notifier.OutcomeSent},
		{ok, `{"ok":true,"text":"` + strings.Repeat("x", 1<<17) + `"}`, notifier.OutcomeSent},
		{`{"errcode": 0}`, `{"errcode":0.0}`, notifier.OutcomeSent},
		{`{"status": "ok"}`, `{"status":"ok"}`, notifier.OutcomeSent},
		{ok, `{"echo":{"ok":true},"ok":false}`, notifier.OutcomeRejected},
		{`{"errcode": 0}`, `{"errcode":310000}`, notifier.OutcomeRejected},
		{ok, `{"ok":{}}`, notifier.OutcomeUnknown},
		{ok, `{"ok":"true"}`, notifier.OutcomeUnknown},
		{ok, `{"ok":tr`, notifier.OutcomeUnknown},
		{ok, `{}`, notifier.OutcomeUnknown},
		{ok, `["ok", true]`, notifier.OutcomeUnknown},
		{ok, `<html>Sign in</html>`, notifier.OutcomeUnknown},
		{ok, ``, notifier.OutcomeUnknown},
	} {
		cfg := loopbackConfig()
		cfg.SuccessBody = c.success
		got := sendAttempt(t, newSender(t, cfg), newDelivery(respondWith(t, 200, c.body).URL), 1)
		if got.Outcome != c.want || got.NotFinal != (c.want == notifier.OutcomeRejected) {
			t.Errorf("%.40s: got %+v, want %v", c.body, got, c.want)
		}
	}
	for _, invalid := range []string{"ok", "true", "{}", `{"a": 1, "b": 2}`, `{"a": null}`, `{"a": [1]}`, `{ok: true}`} {
		if _, err := New(Config{Secrets: loopbackConfig().Secrets, SuccessBody: invalid}); err == nil || !strings.HasPrefix(err.Error(), "success_body: ") {
			t.Errorf("%s: got %v, want an error", invalid, err)
		}
	}
}
