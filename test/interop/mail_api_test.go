//go:build interop

package interop

import (
	"encoding/json"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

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
				Content: []byte(`{"subject": "s", "text": "t", "html": "h", "reply_to": "Help <help@example.com>", "headers": {"X-Order": "1", "X-PM-Tag": "a"}}`)},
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
		// The schemas allow any other field, so they would accept a misspelled name. Postmark's
		// omits Metadata, which its SDKs send.
		for field := range body {
			if schema.Properties[field] == nil && field != "Metadata" {
				t.Errorf("%s has no field %s", provider, field)
			}
		}
	}
}
