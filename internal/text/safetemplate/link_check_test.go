package safetemplate_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestRender_RefusesMovedLink(t *testing.T) {
	t.Parallel()
	const domain, parent, query = "link's domain", `with ".."`, `with "?"`
	for form, cases := range map[safetemplate.Form][]linkCase{
		safetemplate.Text: {
			{"https://s.example{{.v}}/reset", ".other.test", domain},
			{"https://s.example{{.v}}", "@other.test/", domain},
			{"https://s.example{{.v}}", "index.html", domain},
			{"https://app.shop{{.v}}", ".co.uk", domain},
			{"https://s.co.za{{.v}}", ".other.test", domain},
			{"https://пример.РФ{{.v}}", ".other.test", domain},
			{"http://localhost{{.v}}", ".other.test", domain},
			{"https://wiki.internal{{.v}}", ".other.test", domain},
			{"http://nas.local{{.v}}", ".other.test", domain},
			{"https://s.example{{rawurl .v}}/reset", "@other.test", domain},
			{"{{.site}}:{{.v}}/reset", "1@other.test", domain},
			{"{{.site}}{{.v}}", `\u002eother.test`, domain},
			{"{{.site}}{{.v}}.pdf", ".other.test/a", domain},
			{"{{.site}}{{.v}}.pdf", `.other.test\a`, domain},
			{"{{.site}}{{.v}}.pdf", `.other.test"`, domain},
			{"https://s.example{{.v}}をご覧ください", ".other.test", domain},
			{"https://app.shop{{.n}}.example{{.v}}", ".other.test", domain},
			{"https://ann:{{.n}}@s.example{{.v}}", ".other.test", domain},
			{"{{.site}}/a,{{.site}}{{.v}}", ".other.test", domain},
			{"[Why?]({{.site}}{{.v}})", "%2F@other.test", domain},
			{"{{.site}}?to=https://t.example{{.v}}&file=a.pdf", ".other.test", domain},
			{"{{.site}}?to=https://t.example/u/{{.v}}/a", "../go", parent},
			{"https://s.example/u/{{.v}}/a", "..", parent},
			{"https://s.example/u/{{.v}}/a", "x://../../../go", parent},
			{"https://s.example/u/v/../{{.v}}", "..", parent},
			{"https://s.example/u/{{rawurl .v}}", `%2E.\go`, parent},
			{"https://s.example/u/{{rawurl .v}}/a", "%2E%2e/go", parent},
			{"https://s.example/u/{{.v}}/confirm", "ann?a=", query},
			{"https://s.example/u/{{.v}}?role=guest", "ann?role=admin&a=", query},
			{"https://s.example/u/{{.v}}-{{.n}}.json?role=guest", "ann?role=admin&a=", query},
		},
		safetemplate.URL:      {{"{{.site}}{{.v}}", " @other.test", domain}},
		safetemplate.HTML:     {{`<a href="https://s.example/u/{{.v}}/a">`, "+/../../go", parent}},
		safetemplate.JSONText: {{`{"url": "https://s.example{{.v}}"}`, ".other.test", domain}},
	} {
		for _, c := range cases {
			template, err := safetemplate.Parse(c.template, form)
			if err != nil {
				t.Fatalf("%s: %v", c.template, err)
			}
			got, err := template.Render(map[string]any{"v": c.value, "n": "7", "site": "https://s.example"})
			if !isRefused(err) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s with %q: got %q, %v, want an error with %s", c.template, c.value, got, err, c.want)
			}
		}
	}
}

func TestRender_KeepsWorkingLink(t *testing.T) {
	t.Parallel()
	checkLinks(t, safetemplate.Text, []linkCase{
		// The value is a port or ends the link, or the template continues the host.
		{"**{{.site}}{{.v}}**", ":8443", "**https://s.example:8443**"},
		{"{{.site}}{{.v}}", ". Reply STOP", "https://s.example. Reply STOP"},
		{"https://app.shop{{.n}}.{{.v}}/a", "example.com", "https://app.shop7.example.com/a"},
		{"https://app.shop{{.n}}.acme{{.v}}/a", ".co.uk", "https://app.shop7.acme.co.uk/a"},

		// The link is in another link's query.
		{"{{.site}}?to=https://t.example{{.v}}", "?a=1", "https://s.example?to=https://t.example%3Fa%3D1"},
		{"{{.site}}?text=See%20https://t.example{{.v}}", "/a", "https://s.example?text=See%20https://t.example%2Fa"},
		{"{{.site}}?to=https://t.example/a&file={{.v}}", "a/../b", "https://s.example?to=https://t.example/a&file=a/../b"},

		// The link belongs to a value.
		{"{{.v}}{{.n}}", "I like https://a.example", "I like https://a.example7"},
		{"{{.v}}{{.n}}", "詳しくはhttps://a.example", "詳しくはhttps://a.example7"},
		{"{{.v}}/{{.n}}", "https://a.example/b/../c?d=e", "https://a.example/b/../c?d=e/7"},

		// The value begins the path, or the template has nothing that it could cut off.
		{"https://s.example{{.v}}", "/a/../b", "https://s.example/a/../b"},
		{"https://s.example/{{.v}}/b?c=d", "../a?e=f", "https://s.example/../a?e=f/b?c=d"},
		{"https://s.example/u/{{.v}}/../b", "a..b", "https://s.example/u/a..b/../b"},
		{"https://s.example/u/{{.v}}&next=/b", "a?page=2", "https://s.example/u/a?page=2&next=/b"},
		{"Have you seen https://s.example/u/{{.v}}?", "a?page=2", "Have you seen https://s.example/u/a?page=2?"},
		{"<{{.site}}/u/{{.v}}|on/off>", "a?page=2", "<https://s.example/u/a?page=2|on/off>"},
		{"[{{.site}}/u/{{.v}}](/u/a)", "a?page=2", "[https://s.example/u/a?page=2](/u/a)"},
		{"https://s.example/u/{{.v}}/b", "..%2Fa%3Fc=", "https://s.example/u/..%2Fa%3Fc=/b"},
		{"{{.site}}/t/{{.v}}/7", "why?", "https://s.example/t/why?/7"},
		{`{{.site}}/a\n{{.v}}`, "a/../b", `https://s.example/a\na/../b`},
	})
	checkLinks(t, safetemplate.HTML, []linkCase{
		{`<a href="https://s.example/?a=1&amp;to=https://t.example{{.v}}">`, "/a", `<a href="https://s.example/?a=1&amp;to=https://t.example%2fa">`},
		{`<script type="application/ld+json">{"url": "https://s.example{{.v}}"}</script>`, "/a",
			`<script type="application/ld+json">{"url": "https://s.example\/a"}</script>`},
	})
}

func TestRender_MovedLinkErrorHasLineButNoValue(t *testing.T) {
	t.Parallel()
	template, err := safetemplate.Parse("Hello {{.v}}\n\nhttps://s.example{{.v}}\nBye", safetemplate.Text)
	if err != nil {
		t.Fatal(err)
	}
	_, err = template.Render(map[string]any{"v": ".other.test"})
	if e, ok := errors.AsType[*safetemplate.Error](err); !ok || e.Line != 3 || strings.Contains(e.Message, "other") {
		t.Errorf("got %#v, want an error on line 3 without the value", err)
	}
}

func BenchmarkRender_Link(b *testing.B) {
	for name, text := range map[string]string{
		"plain": "Hi {{.v}}, see https://s.example/o/{{.v}}?a=1",
		"block": "{{if .v}}Hi {{.v}}{{end}}, see https://s.example/o/{{.v}}?a=1",
	} {
		template, err := safetemplate.Parse(text, safetemplate.Text)
		if err != nil {
			b.Fatal(err)
		}
		data := map[string]any{"v": "Ann"}
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := template.Render(data); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
