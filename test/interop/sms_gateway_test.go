//go:build interop

package interop

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"
	"testing/fstest"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// The requests of the embedded gateway definitions match their providers' OpenAPI specifications.
func TestSMS_GatewayOpenAPI(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ provider, vars, path, contentType string }{
		{"vonage", "{key: abcd1234, secret: abcdef0123456789}", "/{format}", "application/x-www-form-urlencoded"},
		{"telnyx", "{key: KEY0123, profile: abc85f64-5717-4562-b3fc-2c9600000000}", "/messages", "application/json"},
	} {
		t.Run(test.provider, func(t *testing.T) {
			t.Parallel()
			doc, err := openapi3.NewLoader().LoadFromFile(installedPath(t, test.provider+".json"))
			if err != nil {
				t.Fatal(err)
			}
			body := doc.Paths.Find(test.path).Post.RequestBody.Value
			// Both specifications omit the type, which the form decoder needs, and would accept a misspelled field.
			schema := body.Content[test.contentType].Schema.Value
			schema.Type, schema.AdditionalProperties.Has = &openapi3.Types{openapi3.TypeObject}, new(false)

			s := startSimulator(t)
			sent := make(chan *simulate.Request, 1)
			s.Watch(func(r *simulate.Request) { sent <- r })
			s.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultReceipt, Reason: "none"}})
			dir := t.TempDir()
			err = os.CopyFS(dir, fstest.MapFS{
				"notifier.yaml": {Data: fmt.Appendf(nil, "listen: {http: \"127.0.0.1:0\"}\npublic_url: https://notify.example.com\n"+
					"channels: {sms: {main: {provider: %s, vars: %s, from: %q, endpoint: %q, allow_private: true}}}\n",
					test.provider, test.vars, s.Files().TwilioFrom, s.HTTPURL())},
				"policies/hello.yaml":      {Data: []byte("order: claim_first\nexpires_after: 1h\nchannels: [{channel: sms}]\ndata: {name: {required: true}}\n")},
				"templates/hello/sms.yaml": {Data: []byte("text: \"For {{.name}}\"\n")},
			})
			if err != nil {
				t.Fatal(err)
			}
			base, _ := startServer(t, dir, testkit.Binary(t))
			(&service{t, base}).sendHello("sms", `{"sms": [{"number": "+15555550123"}]}`)
			r := <-sent
			req := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(r.Body))
			req.Header = r.Header
			input := &openapi3filter.RequestValidationInput{Request: req, Options: &openapi3filter.Options{SkipSettingDefaults: true}}
			if err := openapi3filter.ValidateRequestBody(t.Context(), input, body); err != nil {
				t.Errorf("%s: %v", r.Body, err)
			}
			form, _ := url.ParseQuery(string(r.Body))
			for field := range form {
				if test.provider == "vonage" && schema.Properties[field] == nil { // the form decoder drops unknown fields
					t.Errorf("unknown field %q", field)
				}
			}
		})
	}
}
