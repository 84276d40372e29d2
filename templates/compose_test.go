package templates_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

// tree maps paths within the templates folder to file contents.
type tree map[string]string

func (files tree) load() (*templates.Set, string) {
	fsys := fstest.MapFS{"t/a/email.yaml": {Data: []byte("subject: s\nhtml_file: body.html")}}
	for name, text := range files {
		fsys["t/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	set, problems := templates.Load(fsys, "t")
	if len(problems) > 0 {
		return set, fmt.Sprint(problems)
	}
	return set, ""
}

// renderHTML returns the HTML of type a for a Swiss recipient, or the errors.
func (files tree) renderHTML() string {
	set, problems := files.load()
	if problems != "" {
		return problems
	}
	data := map[string]any{"name": "A&B", "url": "https://example.com/start", "list": []any{1, 2}}
	fields, err := set.Find("a", notifier.ChannelEmail, "de_CH").RenderFor("de_CH", "", data)
	if err != nil {
		return err.Error()
	}
	return fields["html"].(string)
}

const withLayout = "subject: s\nhtml_file: body.html\nhtml_layout: layout.html"

// welcome.html is the output of MJML 4.18.0 for welcome.mjml.
func TestCompose_KeepsMJMLOutput(t *testing.T) {
	page, err := os.ReadFile("testdata/mjml/welcome.html")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.NewReplacer("{{.name}}", "A&amp;B", "{{.url}}", "https://example.com/start").Replace(string(page))
	if got := (tree{"a/body.html": string(page)}).renderHTML(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestCompose(t *testing.T) {
	for want, files := range map[string]tree{
		"<p>A&amp;B</p>de own": {"a/de-CH/email.yaml": withLayout, "a/body.html": "{{.name}}\n",
			"_shared/layout.html": `<p>{{content}}</p>{{include "x.txt"}} {{include "y.txt"}}`,
			"_shared/x.txt":       "en", "_shared/DE/x.txt": "de\n", "_shared/de/y.txt": "shared", "a/y.txt": "own"},
		"n1n2":                               {"a/body.html": `{{$v := "n"}}{{range .list}} {{- include "x.html" -}} {{end}}`, "a/x.html": "{{$v}}{{.}}"},
		`<a href="https://x.test/?q=A%26B">`: {"a/body.html": `<a href="{{include "x.txt"}}?q={{.name}}">`, "a/x.txt": "https://x.test/\n"},
		"<style>p{}</style>":                 {"a/body.html": `<style>{{include "x.css"}}}</style>`, "a/x.css": "p{"},
		"a\nb":                               {"a/body.html": "\ufeffa\r\nb"},
		"few":                                {"a/email.yaml": `{subject: s, locale: pl, html: '{{plural 2 "few" "few" "other" "other"}}'}`},
	} {
		if got := files.renderHTML(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCompose_Errors(t *testing.T) {
	partial := func(text string) tree {
		return tree{"a/body.html": "\n\n\n<p>{{include \"x.html\"}}</p>\n{{.late}}", "_shared/x.html": text}
	}
	for want, files := range map[string]tree{
		`email.yaml:2: html: file "body.html" not found in t/a, t/_shared`:                  {},
		"x.html:2: html: include cycle: t/a/body.html -> t/_shared/x.html -> t/a/body.html": partial("\n{{include \"body.html\"}}"),

		"x.html:1: html: invalid file name":     partial(`{{include "../y.html"}}`),
		"x.html:2: html: include works only":    partial("\n{{include .name}}"),
		"x.html:2: html: unknown function":      partial("\n{{now}}"),
		"x.html:2: html: unexpected EOF":        partial("\n{{if .name}}"),
		"x.html:1: html: unclosed action":       partial("{{.name\n\n"),
		"x.html:1: html: define and block":      partial(`{{define "a"}}a{{end}}`),
		"x.html:1: html: the HTML has an":       partial(`<a href="`),
		"x.html:2: html: {{if}} branches":       partial("\n{{if .name}}<a {{end}}"),
		"x.html:1: html: {{content}} is":        partial("{{content}}"),
		"x.html:3: html: ":                      partial("\n\n\xe9"),
		"regular file of at most":               partial(strings.Repeat("x", 1<<20+1)),
		"html: _shared/x.html:2: .x is not set": partial("\n{{.x}}"),
		"html: a/body.html:5: .late is not set": partial("\n\n\n"),

		"limit of 1000 includes":                {"a/body.html": strings.Repeat(`{{include "x.txt"}}`, 1001), "a/x.txt": ""},
		"body.html:1: html: the file is empty":  {"a/body.html": "\n"},
		"layout.html:1: html: a layout must":    {"a/email.yaml": withLayout, "a/body.html": "b", "a/layout.html": "l"},
		"de/body.html:1: warning: file ignored": {"a/body.html": "en", "a/de/body.html": "de"},
		"cannot be combined with html":          {"a/email.yaml": withLayout + "\nhtml: h"},
		"has no text to put in the layout":      {"a/email.yaml": "{subject: s, html: h, text_layout: x.txt}"},
		`unknown locale "german"`:               {"a/email.yaml": "{subject: s, html: h, locale: german}"},
		"x.txt:1: subject: must be a single":    {"a/email.yaml": `{subject: '{{include "x.txt"}}', html: h}`, "a/x.txt": "a\nb"},
	} {
		if got := files.renderHTML(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPushOptions_Errors(t *testing.T) {
	for text, want := range map[string]string{
		"title: t\nandroid:\n  tag: x":                   "push.yaml:3: android.tag: unknown option",
		"title: t\nandroid:\n  color: #ff0000":           "android.color: must be a quoted color",
		"title: t\nandroid: {body_loc_args: [a]}":        "requires body_loc_key",
		"title: t\napns: {apns-expiration: 0}":           "unknown option",
		"title: t\napns: {relevance-score: 1.5}":         "from 0 to 1",
		"title: t\napns: {mutable-content: [1]}":         "true, false, 1 or 0",
		"title: t\napns: '{{.v}}'":                       "must be a mapping",
		"title: t\nwebpush: {actions: [{title: a}]}":     "webpush.actions[0].title: requires action",
		"title: t\napns: {interruption-level: '{{.v}}'}": "push.yaml: apns.interruption-level: must be passive",
		"title: t\napns: {relevance-score: '0.{{.v}}'}":  "a single action",
		"badge: 1\nandroid: {channel_id: a}":             "requires title or body",
	} {
		set, got := tree{"a/body.html": "b", "a/push.yaml": text}.load()
		if got == "" {
			_, err := set.Find("a", notifier.ChannelFCM, "").Render(map[string]any{"v": "loud"})
			got = fmt.Sprint(err)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
