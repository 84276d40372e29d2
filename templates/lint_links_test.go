package templates_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/templates"
)

// lintEmail returns the findings of Lint for an email that must load without any.
func lintEmail(t *testing.T, fields, html string) (warnings string) {
	t.Helper()
	set, problems := templates.Load(fstest.MapFS{
		"templates/t/email.yaml": {Data: []byte("subject: s\n" + fields)},
		"templates/t/email.html": {Data: []byte(html)},
	}, "templates")
	if len(problems) > 0 {
		t.Fatalf("%s: %v", html, problems)
	}
	for _, warning := range set.All()[0].Lint([]string{"token"}, false) {
		warnings += fmt.Sprintln(warning)
	}
	return warnings
}

func TestLint_Links(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ html, want string }{
		{`<a href="https://example.com/%7B%7B.token%7D%7D">`, `email.html:2: "%7B%7B.token%7D%7D" is sent as written`},
		{`<a href="%7b%7b%20.token%20%7d%7d">`, "percent-encoded"},
		{"<a class=b\n href='/reset/{{.token}}'>", `email.html:3: "/reset/{{…}}" cannot be opened`},
		{`<A HREF=www.example.com>`, "cannot be opened"},
		{`<img src="logo.png">`, "cannot be opened"},
		{`<img src="//example.com/logo.png">`, "cannot be opened"},
		{`<a href="javascript:go()">`, "cannot be opened"},
		{`<a href=“https://example.com”>`, "typographic quotes"},
		{`<a href="https://example.com/{{.token}}?q=%7B%22a%22:%7B%7D%7D" data-href="/a">`, ""},
		{`<a href="{{.token}}/a"><a href="#top"><a href="mailto:a@example.com"><a href="com.example.app://a">`, ""},
		{`<img src="cid:logo.png"><a href="%unsubscribe_url%"><a href=""> href="/a"`, ""},
	} {
		got := lintEmail(t, "html_file: email.html", "<p>Hello\n"+tc.html)
		if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: got %q, want %q", tc.html, got, tc.want)
		}
	}
}

func TestLint_UnusedHTMLFile(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]bool{
		"text: t":                          true,
		"html: <p>Hi":                      true,
		"html_file: email.html":            false,
		`html: '{{include "email.html"}}'`: false,
	} {
		got := lintEmail(t, fields, "<p>Hello")
		if strings.Contains(got, "templates/t/email.html:1: warning: no template uses") != want {
			t.Errorf("%s: got %q, want a warning: %t", fields, got, want)
		}
	}
}
