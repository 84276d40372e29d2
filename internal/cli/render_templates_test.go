package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

func withProjectFlags(dir string, args ...string) []string {
	return append(args, "-policies", dir+"/policies", "-templates", dir+"/templates")
}

// templateVersion matches a line of "render -json" that describes the template rather than the message.
var templateVersion = regexp.MustCompile(` *"template_version": .*\n`)

// The expected messages were rendered by release 0.2.0. Do not regenerate them. The template folders contain
// invalid .html files, which that release ignored, and about which check only warns.
func TestRender_MatchesRelease(t *testing.T) {
	t.Parallel()
	const dir = "testdata/released_templates"
	c := newCLI(t, nil)
	c.mustRun(withProjectFlags(dir, "check")...)
	for _, locale := range []string{"de", "fr"} {
		want, err := os.ReadFile(dir + "/want_" + locale + ".json")
		if err != nil {
			t.Fatal(err)
		}
		got := c.mustRun(withProjectFlags(dir, "render", "sample", "-json", "-data", "@"+dir+"/data.json", "-locale", locale)...)
		if diff := cmp.Diff(string(want), templateVersion.ReplaceAllString(got, "")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", locale, diff)
		}
	}
}

func TestRender_Receipt(t *testing.T) {
	t.Parallel()
	for flags, wants := range map[string][]string{
		"-locale en-US":                          {"€1,234.00", "March 14, 2026", "3 products", "Questions?", "Black &amp; White"},
		"-locale de-DE -time-zone Europe/Berlin": {"1.234,00\u00a0€", "15. März 2026 um 00:30", "3 Produkte", "Fragen?"},
	} {
		args := withProjectFlags("../../examples", "render", "receipt", "-data", "@../../examples/data/receipt.json")
		got := newCLI(t, nil).mustRun(append(args, strings.Fields(flags)...)...)
		for _, want := range wants {
			if !strings.Contains(got, want) {
				t.Errorf("%s: missing %q in\n%s", flags, want, got)
			}
		}
	}
}

func TestRender_SharedFiles(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ command, layout, other, want string }{
		{"render a -data body=<hr> -data other=<br>", "{{content}}{{.other}}", "", "<hr>&lt;br&gt;"},
		{"render a -data body=x -data other:=90071992547409.935", `{{content}}{{money .other "USD"}}`, "", "$90,071,992,547,409.94"},
		{"render a", "{{content}}\n{{end}}", "", "_shared/layout.html:2: html: unexpected {{end}}"},
		{"render a -time-zone Mars", "{{content}}", "", `unknown time zone "Mars"`},
		{"check", "{{content}}\n{{.typo}}", "", `_shared/layout.html:2: "typo" is not declared`},
		{"check", "{{content}}", "trusted_html: true", "a.yaml:3: data.other.trusted_html: only one variable"},
	} {
		dir := t.TempDir()
		testkit.WriteFiles(t, dir, map[string]string{
			"policies/a.yaml":               "order: claim_first\nchannels: [{channel: email}]\ndata: {body: {trusted_html: true}, other: {" + tc.other + "}}",
			"templates/a/email.yaml":        "{subject: a, html: '{{.body}}', html_layout: layout.html}",
			"templates/_shared/layout.html": tc.layout,
		})
		stdout, stderr, _ := newCLI(t, nil).run(withProjectFlags(dir, strings.Fields(tc.command)...)...)
		if !strings.Contains(stdout+stderr, tc.want) {
			t.Errorf("%s: got %s%s, want %q", tc.command, stdout, stderr, tc.want)
		}
	}
}
