package schema

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/invopop/jsonschema"
	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
	"golang.org/x/tools/txtar"
)

// newSchemaValidator checks every schema against its metaschema and returns a function that
// validates YAML against the named schema.
func newSchemaValidator(t *testing.T) func(name, text string) error {
	t.Helper()
	generated, err := Generate()
	if err != nil {
		t.Fatal(err)
	}
	compiled := map[string]*validator.Schema{}
	for name, b := range generated {
		doc, err := validator.UnmarshalJSON(bytes.NewReader(b))
		if err != nil {
			t.Fatal(err)
		}
		c := validator.NewCompiler()
		if err := c.AddResource(name, doc); err != nil {
			t.Fatal(err)
		}
		if compiled[name], err = c.Compile(name); err != nil {
			t.Fatal(err)
		}
	}
	return func(name, text string) error {
		var v any
		if err := yaml.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		return compiled[name].Validate(v)
	}
}

func TestFiles(t *testing.T) {
	validate := newSchemaValidator(t)
	check := func(name, pattern string, valid bool) {
		fsys := os.DirFS("../../..")
		if archive, inside, ok := strings.Cut(pattern, ".txtar/"); ok {
			a, err := txtar.ParseFile("../../../" + archive + ".txtar")
			if err == nil {
				fsys, err = txtar.FS(a)
			}
			if pattern = inside; err != nil {
				t.Fatal(err)
			}
		}
		files, _ := fs.Glob(fsys, pattern)
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, file := range files {
			text, err := fs.ReadFile(fsys, file)
			if err != nil {
				t.Fatal(err)
			}
			if err := validate(name, string(text)); (err == nil) != valid {
				t.Errorf("%s: got error %v, want valid = %t", file, err, valid)
			}
		}
	}
	check("policy", "examples/policies/*.yaml", true)
	check("policy", "policy/testdata/good/[a-z]*.yaml", true)
	check("defaults", "policy/testdata/good/_defaults.yaml", true)
	for _, kind := range []string{"push", "email", "sms", "webhook"} {
		check(kind, "examples/templates/*/"+kind+".yaml", true)
		check(kind, "templates/testdata/good/*/"+kind+".yaml", true)
		check(kind, "templates/testdata/bad.txtar/body_missing/*/"+kind+".yaml", false)
	}
	for dir := range strings.FieldsSeq(`cap_limit_and_window cap_on_unknown cap_then channel_unknown channels_empty
		channels_missing data_field duration_* empty_file list_expected order_* priority_wrong quoted_numbers redis_down
		retry_attempts retry_factor route_wrong unknown_field* unknown_wrong wrong_type`) {
		check("policy", "policy/testdata/bad.txtar/"+dir+"/*.yaml", false)
	}
	check("defaults", "policy/testdata/bad.txtar/defaults_*field/_defaults.yaml", false)
	for dir, kind := range map[string]string{"badge_negative": "push", "data_list": "push", "body_null": "webhook",
		"subject_missing": "email", "unknown_field": "email", "wrong_type": "email"} {
		check(kind, "templates/testdata/bad.txtar/"+dir+"/*/*.yaml", false)
	}
	for _, name := range []string{"accounts", "keys", "retention", "unknown_field", "wrong_type"} {
		check("config", "internal/server/config/testdata/config/"+name+".yaml", false)
	}
}

func TestValues(t *testing.T) {
	validate := newSchemaValidator(t)
	for _, tc := range []struct{ schema, text, wantErr string }{
		{"config", "", ""},
		{"apns", "title: Hello", ""},
		{"apns", "live_activity: {event: end, content-state: '{{.state}}', dismissal-date: 0, stale-date: '2026-11-03T08:00:00Z'}", ""},
		{"apns", "live_activity: {event: end, content-state: {}, stale-date: 1793692800000}", "stale-date"},
		{"push", "{title: Hello, live_activity: {}}", "live_activity"},
		{"config", "api_keys:\nchannels:\n  apns:\n", ""},
		{"config", `log: {level: "${LEVEL}", format: "file:format"}`, ""},
		{"config", "log: {level: loud}", "/log/level"},
		{"config", "channels: {apns: {shop: {}}}", "key_id"},
		{"config", `channels: {apns: {shop: {key: "${KEY}", key_id: a, team_id: b, topic: c, environment: sandbox}}}`, ""},
		{"config", "channels: {fcm: {shop: {from_environment: true, project_id: my-shop}}}", ""},
		{"config", "channels: {fcm: {shop: {credentials_file: f, breaker: {probe: 1w}}}}", "/breaker/probe"},
		{"config", "api_keys: [{name: a, tenant: b, sha256: c, scopes: [send], repeats_within: 14d}]", ""},
		{"config", "api_keys: [{name: a, tenant: b, sha256: c, scopes: [all]}]", "/scopes/0"},
		{"policy", "order: send_first\nchannels: [email, {channel: sms}]", ""},
		{"policy", "order: send_first\nchannels: [fax]", "/channels/0"},
		{"policy", "order: send_first\nchannels: [{channel: sms}]\ndata:\n  name:\nsequence: orders", ""},
		{"defaults", "{lease: 1h30.5m, unknown: resend_keyed, quiet_hours: {from: '22:00', to: '07:00', zone: UTC}}", ""},
		{"policy", "order: send_first\nchannels: [sms]\nsign_in: true", ""},
		{"policy", "order: send_first\nchannels: [email]\nrequire_entity: true\nattachments: {max_bytes: 9, required: true}", ""},
		{"policy", "order: send_first\nchannels: [sms]\ndata: {a: {type: list}, b: {one_of: [x, z]}}", ""},
		{"policy", "order: send_first\nchannels: [sms]\ndata: {a: {type: int}}", "/data/a/type"},
		{"defaults", "sign_in: true", "sign_in"},
		{"defaults", "quiet_hours: {then: suppress}", "then"},
		{"push", `badge: "{{.unread}}"`, ""},
		{"push", "badge: many", "/badge"},
		{"push", `{title: a, apns: {mutable-content: 1, relevance-score: "{{.n}}"}, webpush: {actions: [{action: a, title: b}]}}`, ""},
		{"push", "{title: a, android: {color: red}}", "/android/color"},
		{"push", "{title: a, android: {tag: b}}", "tag"},
		{"email", "{subject: a, html_file: a.html, html_layout: b.html, locale: de}", ""},
	} {
		err := validate(tc.schema, tc.text)
		if (err == nil) != (tc.wantErr == "") || err != nil && !strings.Contains(err.Error(), tc.wantErr) {
			t.Errorf("%s %q: got %v, want error %q", tc.schema, tc.text, err, tc.wantErr)
		}
	}
}

// Adding, renaming or removing a field of the Go types must update the descriptions.
func TestDescriptionsMatchFields(t *testing.T) {
	seen := map[string]bool{}
	var walk func(s *jsonschema.Schema, path string)
	walk = func(s *jsonschema.Schema, path string) {
		if s == nil {
			return
		}
		seen[path] = true
		walk(s.Items, path)
		walk(s.AdditionalProperties, path)
		for p := s.Properties.Oldest(); p != nil; p = p.Next() {
			if p.Value.Description == "" {
				t.Errorf("%s.%s has no description", path, p.Key)
			}
			walk(p.Value, path+"."+p.Key)
		}
	}
	for name, s := range allSchemas() {
		walk(s, name)
	}
	for name, fields := range map[string]map[string]field{"policy": policyFields(), "config": configFields()} {
		for path, f := range fields {
			if !f.reserved && !seen[name+"."+path] {
				t.Errorf("%s.%s is described but does not exist", name, path)
			}
		}
	}
}
