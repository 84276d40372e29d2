package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// A value is encoded within a URL, and unchanged in the surrounding text.
func TestRender_ValuesInURLs(t *testing.T) {
	t.Parallel()
	const raw = `A/1 ?2&y#é"`
	const part = "A%2F1%20%3F2%26y%23%C3%A9%22"
	const step = "A/1%20%3F2&y%23%C3%A9%22"
	const lower = "A%2f1%20%3f2%26y%23%c3%a9%22" // html/template uses lowercase escapes
	data := map[string]any{"v": raw, "n": int64(7), "link": "https://x.example/a?b=c&d", "host": "h.example:8080", "evil": "evil.example/", "path": "a/b?c=d&e", "done": "M%C3%BCller 100%"}
	for _, tt := range []struct {
		form           safetemplate.Form
		template, want string
	}{
		{safetemplate.Text, "See https://shop.example/{{.v}}, {{.v}}", "See https://shop.example/" + step + ", " + raw},
		{safetemplate.Text, "https://shop.example/o?id={{.v}}&n={{.n}}#{{.v}}", "https://shop.example/o?id=" + part + "&n=7#" + part},
		{safetemplate.Text, "{{if .n}}https://shop.example/{{end}}{{.v | upper}}", "https://shop.example/A/1%20%3F2&Y%23%C3%89%22"},
		{safetemplate.Text, "{{.link}} {{.link}}/{{.v}}", "https://x.example/a?b=c&d https://x.example/a?b=c&d/" + raw},
		{safetemplate.Text, "Go to {{.host}}/o?id={{.v}}&n={{.v}}", "Go to h.example:8080/o?id=" + part + "&n=" + part},
		{safetemplate.Text, "{{.host}}/#/verify?email={{.v}}&n={{.v}}", "h.example:8080/#/verify?email=" + part + "&n=" + part},
		{safetemplate.Text, "{{.host}}#token={{.v}} {{.host}}?new&id={{.v}}", "h.example:8080#token=" + part + " h.example:8080?new&id=" + part},
		{safetemplate.Text, "{{.host}}/#!/orders/{{.v}} {{.host}}/#/{{.path}}", "h.example:8080/#!/orders/" + step + " h.example:8080/#/a/b?c=d&e"},
		{safetemplate.Text, "{{.host}}/#/o?{{.path}}", "h.example:8080/#/o?a/b%3Fc=d&e"},
		{safetemplate.Text, "Ticket {{.n}}#{{.v}}", "Ticket 7#" + raw},
		{safetemplate.HTML, `<a href="{{.n}}/#/{{.v}}?q={{.v}}">{{.n}}/#/?q={{.v}}</a>`, `<a href="7/#/` + lower + `?q=` + lower + `">7/#/?q=` + part + `</a>`},
		{safetemplate.Text, "https://{{.host}}/{{.n}} https://{{.host}}", "https://h.example:8080/7 https://h.example:8080"},
		{safetemplate.Text, "https://{{.evil}}.shop.example/", "https://evil.example%2F.shop.example/"},
		{safetemplate.Text, "https://shop{{.evil}}", "https://shopevil.example%2F"},
		{safetemplate.Text, "myapp://orders/{{.v}}", "myapp://orders/" + step},
		{safetemplate.Text, "mailto:help@shop.example?subject={{.v}} tel:{{.n}}", "mailto:help@shop.example?subject=" + part + " tel:7"},
		{safetemplate.Text, "https://shop.example/{{.v | urlquery}}", "https://shop.example/" + strings.ReplaceAll(part, "%20", "+")},
		{safetemplate.Text, "https://shop.example/{{rawurl .v}}", "https://shop.example/" + raw},
		// Templates that predate automatic encoding rely on these values being accepted.
		{safetemplate.Text, "https://shop.example/{{.path}} https://shop.example/?{{.path}}", "https://shop.example/a/b?c=d&e https://shop.example/?a/b%3Fc=d&e"},
		{safetemplate.Text, "https://shop.example/{{.done}}?q={{.done}}", "https://shop.example/M%C3%BCller%20100%25?q=M%C3%BCller%20100%25"},
		{safetemplate.Text, "Prices: {{.v}}/{{.v}}?", "Prices: " + raw + "/" + raw + "?"},
		{safetemplate.URL, "/orders/{{.v}}", "/orders/" + step},
		{safetemplate.URL, "{{.link}}", "https://x.example/a?b=c&d"},
		{safetemplate.URL, "{{.host}}/{{.v}}", "h.example:8080/" + step},
		{safetemplate.HTML, `<a href="https://shop.example/{{.v}}/x?q={{.v}}">{{.n}}</a>`, `<a href="https://shop.example/` + strings.ReplaceAll(step, "&", "&amp;") + `/x?q=` + lower + `">7</a>`},
		{safetemplate.HTML, `<a href="{{.link}}">https://shop.example/?q={{.v}}</a>`, `<a href="https://x.example/a?b=c&amp;d">https://shop.example/?q=` + part + `</a>`},
		{safetemplate.HTML, `<img src='https://shop.example/{{.v}}.png'><p>{{.host}}/{{.n}}</p>`, `<img src='https://shop.example/` + strings.ReplaceAll(step, "&", "&amp;") + `.png'><p>h.example:8080/7</p>`},
	} {
		tmpl, err := safetemplate.Parse(tt.template, tt.form)
		if err != nil {
			t.Errorf("%s: %v", tt.template, err)
			continue
		}
		if got, err := tmpl.Render(data); err != nil || got != tt.want {
			t.Errorf("%s\n got %s %v\nwant %s", tt.template, got, err, tt.want)
		}
	}
}

// In HTML, rawurl keeps a query's parameters, but cannot choose a link's scheme or leave its attribute.
func TestRender_RawURLInHTML(t *testing.T) {
	t.Parallel()
	const fails = ""
	for _, tt := range []struct{ template, value, want string }{
		{`<a href="https://s.example/?{{rawurl .v}}">`, "t=a%2Fb&at=9:30", `<a href="https://s.example/?t=a%2Fb&amp;at=9:30">`},
		{`<a href="/?a={{.v}}&{{.v | rawurl}}">`, "b=1&c", `<a href="/?a=b%3d1%26c&b=1&amp;c">`},
		{`<a href="/#{{rawurl .v}}">`, "/orders?id=1", `<a href="/#/orders?id=1">`},
		{`<a href="/?{{rawurl .v}}">`, `" x='<b>`, `<a href="/?%22%20x=%27%3cb%3e">`},
		{`<a href=/?{{rawurl .v}}>`, "a b=c>", `<a href=/?a%20b&#61;c%3e>`},
		{`<p style="background: url(/?{{rawurl .v}})">`, "a=1);", `<p style="background: url(/?a=1%29;)">`},
		{`<p>{{rawurl .v}}</p>`, "<b>", `<p>&lt;b&gt;</p>`},
		{`<a href="{{rawurl .v}}">`, "javascript:a", fails},
		{`<a title="https://s.example/?" href="{{rawurl .v}}?a">`, "javascript:a", fails},
	} {
		for _, form := range []safetemplate.Form{safetemplate.HTML, safetemplate.VerbatimHTML} {
			tmpl, err := safetemplate.Parse(tt.template, form)
			if err != nil {
				t.Fatalf("%s: %v", tt.template, err)
			}
			if got, err := tmpl.Render(map[string]any{"v": tt.value}); got != tt.want || (err != nil) != (tt.want == fails) {
				t.Errorf("%s\n got %s %v\nwant %s", tt.template, got, err, tt.want)
			}
		}
	}
}

func TestRender_SlackLinkLabel(t *testing.T) {
	t.Parallel()
	const label = "a b&gt;"
	const encoded = "a%20b%26gt%3B"
	for _, tt := range []struct {
		form           safetemplate.Form
		template, want string
	}{
		{safetemplate.JSONText, "<https://x.example/{{.v}}|{{slackescape .v}}>", "<https://x.example/a%20b%3E|" + label + ">"},
		{safetemplate.Text, "<https://x.example/|#{{.v | truncate 9 | slackescape}}>", "<https://x.example/|#" + label + ">"},
		{safetemplate.Text, "<https://x.example/|{{.v}}>", "<https://x.example/|a%20b%3E>"},
		{safetemplate.Text, "<https://x.example/|a><https://x.example/?q={{slackescape .v}}|b>", "<https://x.example/|a><https://x.example/?q=" + encoded + "|b>"},
		{safetemplate.Text, "1 < 2 https://x.example/?q=a|{{slackescape .v}}", "1 < 2 https://x.example/?q=a|" + encoded},
		{safetemplate.HTML, `<a href="https://x.example/a|{{slackescape .v}}">`, `<a href="https://x.example/a|a%20b&amp;gt;">`},
	} {
		template, err := safetemplate.Parse(tt.template, tt.form)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := template.Render(map[string]any{"v": "a b>"}); got != tt.want {
			t.Errorf("%s: got %q, %v, want %q", tt.template, got, err, tt.want)
		}
	}
}
