package cli

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/policy"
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
		`"definitions":{"paid":{"description":"A payment.","type":"object","properties":{"amount":{"type":"number"},"extra":{},"items":{"type":["array","null"]},` +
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

func TestSchema_AgreesWithServer(t *testing.T) {
	t.Parallel()
	decode := func(text string) any {
		v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	kinds := []string{"", "one_of: [a]", "code: true"}
	for _, typ := range policy.AllDataTypes() {
		kinds = append(kinds, "type: "+string(typ))
	}
	inputs := []string{`{}`, `{"v":null}`, `{"v":"a"}`, `{"v":"b"}`, `{"v":0}`, `{"v":1.5}`, `{"v":false}`, `{"v":[null]}`, `{"v":{"a":null}}`, `{"v":"a","other":null}`}
	for _, presence := range []string{"", "required: true, ", "filled: true, "} {
		for _, kind := range kinds {
			declaration := "{" + presence + kind + "}"
			set, _ := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte("order: claim_first\nchannels: [sms]\ndata: {v: " + declaration + "}")}}, ".")
			p := set.Policy("t")
			if p == nil {
				t.Fatalf("%s is invalid", declaration)
			}
			text, err := json.Marshal(dataSchema(p))
			if err != nil {
				t.Fatal(err)
			}
			compiler := jsonschema.NewCompiler()
			compiler.DefaultDraft(jsonschema.Draft7)
			if err := compiler.AddResource("t.json", decode(string(text))); err != nil {
				t.Fatal(err)
			}
			schema := compiler.MustCompile("t.json")
			for _, input := range inputs {
				bySchema, byServer := schema.Validate(decode(input)), p.CheckData(decode(input).(map[string]any))
				if (bySchema == nil) != (byServer == nil) {
					t.Errorf("%s with %s: the schema returns %v, and the server %v", declaration, input, bySchema, byServer)
				}
			}
		}
	}
}
