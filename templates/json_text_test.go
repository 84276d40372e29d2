package templates_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

// Each template renders a harmless value, and rejects every value that would change the
// structure of its JSON.
func TestRender_ValuesInJSONStayValues(t *testing.T) {
	t.Parallel()
	inString := []string{`The "A" Team`, `x", "to": ["bob@example.org"], "y": "`, `x", "a": "y`, `x","y`, `x\`, "\xff\", \"to\": \"\xfe"}
	outside := []string{`1, "to": ["bob@example.org"]`, `1,2`, `1}`}
	for _, tc := range []struct {
		template, harmless, want string
		unsafe                   []string
	}{
		{`{"a": "{{.v}}"}`, `a \"b\"`, `{"a": "a \"b\""}`, inString},
		{`{"a": "{{if .on}}trial-{{end}}{{.v}}"}`, "{x}, y:", `{"a": "trial-{x}, y:"}`, inString},
		{`{"a": {{if .on}}"{{.v}}"{{else}}null{{end}}}`, "x", `{"a": "x"}`, inString},
		{`{{with .v}}{"a": "{{.}}"}{{end}}`, "x", `{"a": "x"}`, inString},
		{`{{$v := .v}} {"{{$v}}": 1}`, "x", ` {"x": 1}`, inString},
		{`[{{range $i, $v := .list}}{{if $i}},{{end}}"{{$v}}"{{end}}]`, "x", `["x","x"]`, inString},
		{`["{{join "\",\"" .list}}"]`, "x", `["x","x"]`, inString},
		{`{{printf "{\"a\": \"%s\"}" .v}}`, "x", `{"a": "x"}`, inString},
		{`{"a": "{{.v}}"{{.fragment}}}`, "x", `{"a": "x","b":1}`, inString},
		{`{"a": "{\"b\": \"{{.v}}\"}"}`, "x", `{"a": "{\"b\": \"x\"}"}`, []string{`x\", \"to\": \"y`}},
		{`{"a": "\{{.v}}"}`, "n", `{"a": "\n"}`, []string{`\", "to": "y`}},
		{`{"a": [{{if .on}}{{.v}}{{end}}]}`, `{"b": 1}`, `{"a": [{"b": 1}]}`, outside},
		{`{"a": [{{join "," .list}}]}`, "1.5", `{"a": [1.5,1.5]}`, outside},
		{`{ {{json "a"}}: {{.v}} }`, "true", `{ "a": true }`, outside},
		{`{"a": {{json .v}}, "u": "https://x.test/{{.v}}"}`, `"`, `{"a": "\"", "u": "https://x.test/%22"}`, nil},
		{`[{{.v}}] said "hello"`, `"a", b`, `["a", b] said "hello"`, nil},
	} {
		quoted, _ := json.Marshal(tc.template)
		for file, format := range map[string]string{
			"email": "{subject: s, text: t, headers: {X-SMTPAPI: %s}}", "webhook": "body: %s", "fcm": "data: {blob: %s}", "sms": "text: %s",
		} {
			set, problems := templates.Load(fstest.MapFS{"t/" + file + ".yaml": {Data: fmt.Appendf(nil, format, quoted)}}, ".")
			tmpl := set.Find("t", notifier.Channel(file), "")
			if tmpl.Misread() {
				t.Fatal(problems)
			}
			render := func(v string) (map[string]any, error) {
				return tmpl.Render(map[string]any{"v": v, "list": []any{v, v}, "on": true, "fragment": `,"b":1`})
			}
			if got, err := render(tc.harmless); err != nil || !strings.Contains(fmt.Sprint(got), ":"+tc.want) {
				t.Errorf("%s in %s: got %v, %v, want %s", tc.template, file, got, err, tc.want)
			}
			for _, v := range tc.unsafe {
				if got, err := render(v); err == nil {
					t.Errorf("%s in %s: %q rendered as %v", tc.template, file, v, got)
				}
			}
		}
	}
}
