package cli

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestSchema(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), newCLI(t, nil)
	// The project has no templates, accounts or secrets.
	testkit.WriteFiles(t, dir, map[string]string{
		configName:           "public_url: ${UNSET_URL}",
		"policies/ping.yaml": "order: claim_first\nchannels: [sms]",
		"policies/paid.yaml": `order: claim_first
description: A payment.
channels: [sms]
data:
  amount: {filled: true, type: number}
  extra: {}
  items: {type: list}
  status: {required: true, one_of: [pending, refunded]}
`,
	})
	args := []string{"schema", "-config", filepath.Join(dir, configName)}
	const want = `{"$schema":"http://json-schema.org/draft-07/schema#","title":"MessageData","type":"object",` +
		`"properties":{"paid":{"$ref":"#/definitions/paid"},"ping":{"$ref":"#/definitions/ping"}},"required":["paid","ping"],"additionalProperties":false,` +
		`"definitions":{"paid":{"description":"A payment.","type":"object","properties":{"amount":{"type":"number"},"extra":{},"items":{"type":"array"},` +
		`"status":{"type":"string","enum":["pending","refunded"]}},"required":["amount","status"],"additionalProperties":false},` +
		`"ping":{"type":"object","properties":{},"additionalProperties":false}}}`
	var got bytes.Buffer
	if err := json.Compact(&got, []byte(c.mustRun(args...))); err != nil || got.String() != want {
		t.Errorf("got %s, %v\nwant %s", &got, err, want)
	}

	for _, broken := range []string{"order: [", "order: claim_first\nchannels: [sms]\ndata: {a: {type: int}}"} {
		testkit.WriteFiles(t, dir, map[string]string{"policies/broken.yaml": broken})
		if out, stderr, code := c.run(args...); code != 1 || out != "" || !strings.Contains(stderr, "policies/broken.yaml:") {
			t.Errorf("%q: got exit code %d, %q and %q, want 1 and only an error", broken, code, out, stderr)
		}
	}
}
