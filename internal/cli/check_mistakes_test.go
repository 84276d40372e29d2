package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// An error stops the server, so text that may be intended gets only a warning.
func TestCheck_TemplateMistakes(t *testing.T) {
	t.Parallel()
	const isError, isWarning, isFine = "an error", "a warning", "no finding"
	const email = "subject: Hi\n"
	for _, c := range []struct{ channel, template, want string }{
		{"sms", "text: Order #{{.code}}", isError},
		{"webhook", "body: Order #{{.code}}", isError},
		{"apns", "title: Hi\nbadge: 1 #{{.code}}", isWarning},

		{"email", email + "html: invoice.html", isError},
		{"webhook", "body: invoice.json", isWarning},
		{"sms", `text: '{{"invoice.txt"}}'`, isFine},

		{"sms", "text: Your code is {code}", isError},
		{"sms", "text: Your code is ${CODE}", isError},
		{"sms", "text: Use {{.code}} in /redeem/{code}", isWarning},
		{"sms", "text: Your code is %code%", isWarning},
		{"webhook", "body: /redeem/{code}", isWarning},
		{"email", email + "html: '<style>p [code]{color:red}</style>Hi'", isWarning},
		{"email", email + "html: 'Hi<!-- {code} -->'", isWarning},
		{"email", email + "html: '<!-- a -->Hi<!--[if mso]>{code}<![endif]-->'", isError},
		{"sms", `text: Use {other} or {{"{code}"}}`, isFine},

		{"sms", "text: Paid. {% if held %}Held.{% endif %}", isError},
		{"sms", "text: Paid. {% endblock body %}", isError},
		{"sms", "text: Leave at {% unsubscribe_url %}", isWarning},
		{"webhook", "body: Paid. {% if held %}Held.{% endif %}", isWarning},
		{"sms", `text: Write {{"{% endif %}"}}`, isFine},

		{"email", email + `html: <a href="/reset?c={{.code}}">Reset</a>`, isError},
		{"email", email + `html: <a href="reset.php?c={{.code}}">Reset</a>`, isError},
		{"email", email + "text: https://shop.example/%7B%7B.code%7D%7D", isError},
		{"email", email + "text: https://shop.example/%7B%7Bad.name%7D%7D", isWarning},
		{"email", email + `html: <a href="/about">About</a>`, isWarning},
		{"email", email + `html: <img src="/{{.code}}.png">`, isWarning},
		{"email", email + `html: <a href="www.shop.example/{{.code}}">Reset</a>`, isWarning},
		{"email", email + `html: <a href="file://nas/{{.code}}">Open</a>`, isWarning},
		{"email", email + `html: <base href="https://shop.example"><a href="/{{.code}}">Reset</a>`, isWarning},
		{"email", email + `html: Hi<!-- <a href="/{{.code}}">Reset</a> -->`, isWarning},
	} {
		file := "templates/a/" + c.channel + ".yaml"
		out, code := runCheck(t, map[string]string{
			"policies/a.yaml": "order: claim_first\ndata: {code: {filled: true, example: '7'}}\nchannels: [" + c.channel + "]",
			file:              c.template,
		})
		got := isFine
		for line := range strings.Lines(out) {
			switch {
			case !strings.HasPrefix(line, file) || strings.Contains(line, "not verified"):
			case !strings.Contains(line, "warning:"):
				got = isError
			case got == isFine:
				got = isWarning
			}
		}
		if got != c.want || (code != 0) != (c.want == isError) {
			t.Errorf("%s: got exit code %d and\n%swant %s", c.template, code, out, c.want)
		}
	}
}

func TestServe_LogsTheWarningsOfCheck(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/note.yaml":      "order: claim_first\nchannels: [sms]\nexpires_after: 24h\nretry: {max_attempts: 2}",
		"templates/note/sms.yaml": `text: One\nTwo`,
	})
	_, log := newCLI(t, nil).serve(filepath.Join(dir, configName)).stop()
	for _, want := range []string{"increase retry.max_attempts", "is sent as written"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
}

// The placeholder of a variable without an example is not a path, so it extends the host.
func TestCheck_ValueAfterHostNeverStopsTheServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		data, text string
		warns      bool
	}{
		{"path: {filled: true}", "https://shop.example{{.path}}", false},
		{"path: {filled: true}, name: {example: Ann}", `{{.name | default ""}} https://shop.example{{.path}}`, false},
		{"path: {filled: true}, id: {}", "https://shop.example{{with .id}}/{{.}}{{end}}{{.path}}", false},
		{"path: {filled: true}, id: {example: a}", "https://shop.example{{with .id}}/{{.}}{{end}}{{.path}}", false},
		{"path: {filled: true, example: /orders}", "https://shop.example{{.path}}", false},
		{"path: {filled: true, example: index.html}", "https://shop.example{{.path}}", true},
		{"path: {filled: true, example: ../a}", "https://shop.example/u/{{.path}}", true},
	} {
		out, code := runCheck(t, map[string]string{
			"policies/a.yaml":      "order: claim_first\nchannels: [sms]\ndata: {" + c.data + "}",
			"templates/a/sms.yaml": fmt.Sprintf("text: %q", c.text),
		})
		if code != 0 || strings.Contains(out, "warning:") != c.warns {
			t.Errorf("%+v: got exit code %d and\n%s", c, code, out)
		}
	}
}
