//go:build interop

package interop

import (
	"encoding/json"
	"strconv"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

// sendGridSettings has every setting that is translated for SendGrid's API.
const sendGridSettings = `{"category": "a", "unique_args": {"n": 1}, "ip_pool": "pool", "asm_group_id": 1, "asm_groups_to_display": [1, 2], "filters": {` +
	`"clicktrack": {"settings": {"enable": 0, "enable_text": 0}}, "opentrack": {"settings": {"enable": 1, "replace": "o"}}, ` +
	`"subscriptiontrack": {"settings": {"enable": 1, "replace": "s", "text/plain": "t", "text/html": "h"}}, ` +
	`"ganalytics": {"settings": {"enable": 1, "utm_source": "a", "utm_medium": "b", "utm_term": "c", "utm_content": "d", "utm_campaign": "e"}}}}`

func TestMail_RequestsMatchOpenAPI(t *testing.T) {
	t.Parallel()
	validateEmailRequests(t, "sendgrid", installedPath(t, "sendgrid.json"), "/mail/send")
	validateEmailRequests(t, "postmark", installedPath(t, "postmark.json"), "/email")
}

// validateEmailRequests checks a minimal email, and one that uses every feature, against the
// operation POST path in a provider's OpenAPI description.
func validateEmailRequests(t *testing.T, provider, file, path string) {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile(file)
	if err != nil {
		t.Fatal(err)
	}
	schema := doc.Paths.Value(path).Post.RequestBody.Value.Content["application/json"].Schema.Value
	sim, bodies := startSimulator(t), make(chan []byte, 1)
	sim.Watch(func(r *simulate.Request) { bodies <- r.Body })
	cfg := email.Config{Provider: provider, APIKey: sim.Files().SMTPPassword, From: "Shop <no-reply@example.com>"}
	cfg.Endpoint, cfg.AllowPrivate = sim.HTTPURL(), true
	sender, err := email.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	to := notifier.Address{Value: "ann@example.com", Name: name}
	for _, call := range []*channels.Call{
		{Delivery: &notifier.Delivery{Address: to, EffectKey: "minimal", Content: []byte(`{"subject": "s", "text": "t"}`)}},
		{
			Delivery: &notifier.Delivery{Address: to, EffectKey: "full", Type: "hello", Terms: notifier.Terms{Attachments: true},
				Content: []byte(`{"subject": "s", "text": "t", "html": "h", "reply_to": "Help <help@example.com>", "headers": {"X-Order": "1", "X-PM-Tag": "a",
					"X-PM-TrackOpens": "true", "X-PM-TrackLinks": "htmlonly", "X-SMTPAPI": ` + strconv.Quote(sendGridSettings) + `}}`)},
			Unsubscribe: "https://example.com/u/token",
			Attachments: &[]notifier.Attachment{
				{Filename: "a.txt", ContentType: "text/plain", Content: []byte("a")},
				{Filename: "b.png", ContentType: "image/png", ContentID: "b", Content: []byte("b")},
			},
		},
	} {
		call.Guard = &channels.Guard{}
		if got := sender.Send(t.Context(), call); got.Outcome != notifier.OutcomeSent {
			t.Fatalf("%s: got %+v, want sent", provider, got)
		}
		var body map[string]any
		if err := json.Unmarshal(<-bodies, &body); err != nil {
			t.Fatal(err)
		}
		if err := schema.VisitJSON(body); err != nil {
			t.Errorf("%s: %v", provider, err)
		}
		// Postmark's schema omits Metadata, which its SDKs send.
		delete(body, "Metadata")
		checkFieldNames(t, provider, schema, body)
	}
}

// checkFieldNames reports the fields of nested objects that schema does not list. The schemas allow
// any other field, so they would accept a misspelled name.
func checkFieldNames(t *testing.T, path string, schema *openapi3.Schema, object map[string]any) {
	t.Helper()
	for field, v := range object {
		if schema.Properties[field] == nil {
			t.Errorf("%s has no field %s", path, field)
		} else if inner, ok := v.(map[string]any); ok && field != "headers" {
			checkFieldNames(t, path+"."+field, schema.Properties[field].Value, inner)
		}
	}
}
