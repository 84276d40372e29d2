package safetemplate_test

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// generatedLink is a template with one link to the host s.example, and hostile or ordinary data for it.
type generatedLink struct {
	form safetemplate.Form
	// before and after surround the link.
	before, link, after string
	v, w                string
}

func (g generatedLink) String() string {
	return fmt.Sprintf("%q in form %d with v=%q, w=%q", g.before+g.link+g.after, g.form, g.v, g.w)
}

func (g generatedLink) render() (string, error) {
	template, err := safetemplate.Parse(g.before+g.link+g.after, g.form)
	if err != nil {
		return "", err // html/template rejects a few of the branches
	}
	return template.Render(map[string]any{"site": "https://s.example", "host": "s.example", "v": g.v, "w": g.w})
}

// checksum identifies the result of render.
func checksum(output string, err error) string {
	if err != nil {
		return "----"
	}
	return fmt.Sprintf("%04x", uint16(crc32.ChecksumIEEE([]byte(output))))
}

// generateLink must keep its results for a seed, because testdata/links-0.21.0.txt depends on them.
func generateLink(r *rand.Rand) generatedLink {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	action := func(name string) string {
		return strings.ReplaceAll(pick("{{V}}", "{{V}}", "{{V}}", "{{rawurl V}}", "{{(urlquery V)}}", "{{with V}}{{.}}{{end}}",
			"{{if .no}}/de{{else}}{{V}}{{end}}", `{{V | default "/"}}`), "V", name)
	}
	value := func() string {
		s := pick("", "", "/")
		for range r.IntN(5) {
			s += pick("x.test", "ann", "orders", "7", "8443", ".", ".", "..", "/", "/", "/../", "-", "@", ":", `\`, "?", "?a=", "&", "#",
				"+", "%2F", "%2e", " ", "'", "。", "é", "://", "https://")
		}
		return s
	}
	frames := []generatedLink{
		{form: safetemplate.Text, before: "Open ", after: " now"},
		{form: safetemplate.JSONText},
		{form: safetemplate.JSONText, before: `{"url": "`, after: `"}`},
		{form: safetemplate.URL},
		{form: safetemplate.HTML, before: `<a href="`, after: `">Open</a>`},
		{form: safetemplate.VerbatimHTML, before: "<p>", after: "</p>"},
	}
	g := frames[r.IntN(len(frames))]
	origin := pick("https://s.example", "https://s.example", "HTTP://s.example", "https://s.example:8443", "{{.site}}", "https://{{.host}}")
	rest := pick("V", "V", "V/a", "V?t=1", "VW", "V/W", ":V/a", "/V", "/u/V", "/u/V/a?t=1", "/u/V?t=W", "/u/VW/a", "/u/a?t=V#W")
	g.link = origin + strings.NewReplacer("V", action(".v"), "W", action(".w")).Replace(rest)
	g.v = value()
	g.w = value()
	return g
}
