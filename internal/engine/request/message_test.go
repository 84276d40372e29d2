package request

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/templates"
)

func TestIntent_FormatsForLocaleAndTimeZone(t *testing.T) {
	t.Parallel()
	r, req := newTestRules(t), newsRequest()
	r.Templates, _ = templates.Load(fstest.MapFS{
		"news/email.yaml":   {Data: []byte(`{subject: s, text: '{{number .n}} {{time "2026-03-14T09:30:00Z"}}'}`)},
		"news/push.yaml":    {Data: []byte(`title: t`)},
		"news/it/push.yaml": {Data: []byte(`{title: t, apns: {thread-id: "{{.n}}"}}`)},
	}, ".")
	req.TimeZone, req.Data["n"] = "Asia/Tokyo", json.Number("12345678901234567.89")
	for _, locale := range []string{"de_DE.UTF-8", "it"} {
		req.Locale = locale
		in, _, err := r.Intent(&req, now, now)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := string(in.Deliveries[0].Content), "12.345.678.901.234.567,89 18:30"; !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", locale, got, want)
		}
	}
}
