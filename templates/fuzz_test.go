package templates_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/golden"
	"github.com/notifier/notifier/templates"
)

// Any input yields either problems, or a template that renders deterministically, is encodable as
// JSON and keeps headers on one line.
func FuzzLoadTemplate(f *testing.F) {
	kinds := []string{"push", "email", "sms", "webhook"}
	for file, src := range golden.YAMLFiles(f, "testdata/good", "testdata/bad.txtar") {
		for i, k := range kinds {
			if strings.HasSuffix(file, k+".yaml") {
				f.Add(uint8(i), src, `{"order_id":"42","name":"Ann\r\nBcc: x","items":["tea",1,null],"unread":7,"gift":true}`)
			}
		}
	}
	f.Add(uint8(1), []byte("subject: Hi\ntext: Hi\nreply_to: {{}}\n"), "{}")
	f.Fuzz(func(t *testing.T, kind uint8, src []byte, object string) {
		var data map[string]any
		if json.Unmarshal([]byte(object), &data) != nil {
			return
		}
		file := "t/" + kinds[int(kind)%len(kinds)] + ".yaml"
		set, problems := templates.Load(fstest.MapFS{file: {Data: src}}, ".")
		for _, p := range problems {
			if p.File != file || p.Line < 1 || p.Message == "" {
				t.Fatalf("problem %#v has no place or no message", p)
			}
		}
		for _, tmpl := range set.All() {
			first, err := tmpl.Render(data)
			second, again := tmpl.Render(data)
			if diff := cmp.Diff(first, second); diff != "" || (err == nil) != (again == nil) {
				t.Fatalf("two renderings differ: %v, %v\n%s", err, again, diff)
			}
			checkRendered(t, first, err)
		}
	})
}

func checkRendered(t *testing.T, fields map[string]any, err error) {
	t.Helper()
	var failed *notifier.Error
	if err != nil && (!errors.As(err, &failed) || failed.Code != notifier.CodeTemplateFailed || failed.Field == "") {
		t.Fatalf("error %#v is not of the API", err)
	}
	if _, err := json.Marshal(fields); err != nil {
		t.Fatalf("not JSON: %v", err)
	}
	for _, header := range []string{"subject", "from", "reply_to", "title"} {
		if s, _ := fields[header].(string); strings.ContainsAny(s, "\r\n\x00") {
			t.Fatalf("%s is %q", header, s)
		}
	}
}
