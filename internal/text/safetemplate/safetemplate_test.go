package safetemplate_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestRender(t *testing.T) {
	t.Parallel()
	data := map[string]any{
		"id": "42", "n": 3.0, "big": 1e6, "half": 2.5, "num": json.Number("7"), "huge": json.Number("123456789012345678901"),
		"yes": true, "empty": "", "nothing": nil, "tags": []any{"a", 1.0}, "user": map[string]any{"name": "Ann"},
	}
	tests := []struct {
		name, template, want string
		form                 safetemplate.Form
	}{
		{name: "text", template: "order {{.id}}", want: "order 42"},
		{name: "whole number", template: "{{.n}} {{.big}}", want: "3 1000000"},
		{name: "fraction", template: "{{.half}}", want: "2.5"},
		{name: "number of either decoder", template: "{{.num}}", want: "7"},
		{name: "number beyond int64", template: "{{.huge}}", want: "123456789012345678901"},
		{name: "boolean", template: "{{.yes}}", want: "true"},
		{name: "numbers compare by value", template: "{{if and (gt .half 2) (eq .n 3) (lt .num 7.5) (le 1 1) (ge 2 1) (ne .n 4)}}y{{end}}", want: "y"},
		{name: "strings have an order", template: `{{if lt "a" "b"}}y{{end}}`, want: "y"},
		{name: "eq of many", template: `{{if eq .id "1" "42"}}y{{end}}`, want: "y"},
		{name: "decimal string", template: `{{if eq .id 42}}y{{else}}n{{end}}`, want: "y"},
		{name: "kinds differ", template: `{{if or (eq "042" 42) (eq "true" true)}}y{{else}}n{{end}}`, want: "n"},
		{name: "absent may be asked", template: "{{if .absent}}y{{else}}n{{end}}", want: "n"},
		{name: "default of absent", template: `{{.absent | default "friend"}}`, want: "friend"},
		{name: "default of empty", template: `{{.empty | default "friend"}}`, want: "friend"},
		{name: "default of present", template: `{{.id | default "friend"}}`, want: "42"},
		{name: "range", template: "{{range .tags}}<{{.}}>{{end}}", want: "<a><1>"},
		{name: "range over a number", template: "{{range 3}}x{{end}}", want: "xxx"},
		{name: "with", template: "{{with .user}}{{.name}} {{$.id}}{{end}}", want: "Ann 42"},
		{name: "nested", template: "{{.user.name}}", want: "Ann"},
		{name: "variables", template: "{{$x := .id}}{{$x}}{{$x = .n}}{{$x}}", want: "423"},
		{name: "functions", template: `{{upper "a"}}{{lower "B"}}{{trim " c "}}{{join "," .tags}}{{urlquery "a b&c"}}{{json .user}}`, want: `Abca,1a+b%26c{"name":"Ann"}`},
		{name: "printf", template: `{{printf "%s-%05d-%.2f" .id .n .half}}`, want: "42-00003-2.50"},
		{name: "printf with a percent in the value", template: `{{printf "%s" "100%!"}}`, want: "100%!"},
		{name: "text is not escaped", template: `{{"<&>"}}`, want: "<&>"},
		{name: "page is escaped", form: safetemplate.HTML, template: `<a href="/o?id={{"a b"}}">{{"<&>"}}</a>`, want: `<a href="/o?id=a%20b">&lt;&amp;&gt;</a>`},
		{name: "links that begin as text", form: safetemplate.HTML, template: `<a href="tel:{{.id}}"></a><img src="cid:{{.id}}"><p style="width: calc({{.n}}px)">`,
			want: `<a href="tel:42"></a><img src="cid:42"><p style="width: calc(3px)">`},
		{name: "comments", form: safetemplate.HTML, template: "<p>a<!-- b <!--[if mso]> --></p>", want: "<p>a</p>"},
		{name: "comments for Outlook", form: safetemplate.HTML,
			template: `<!--[if mso | IE]><td class="{{"-->"}}">{{"--><b>"}}<![endif]--><!--[if !mso]><!--><i>{{.id}}</i><!--<![endif]-->{{if .yes}}<!--[if mso]><td><![endif]-->{{end}}`,
			want:     `<!--[if mso | IE]><td class="--&gt;">--&gt;&lt;b&gt;<![endif]--><!--[if !mso]><!--><i>42</i><!--<![endif]--><!--[if mso]><td><![endif]-->`},
		{name: "page numbers", form: safetemplate.HTML, template: `<p>{{.big}}</p>`, want: "<p>1000000</p>"},
		{name: "json number", form: safetemplate.JSON, template: "{{.n}}", want: "3"},
		{name: "json string", form: safetemplate.JSON, template: "{{.id}}", want: `"42"`},
		{name: "json list", form: safetemplate.JSON, template: "{{.tags}}", want: `["a",1]`},
		{name: "empty", template: "", want: ""},
		{name: "comment only", template: "{{/* x */}}", want: ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tmpl, err := safetemplate.Parse(tt.template, tt.form)
			if err != nil {
				t.Fatalf("Parse: %v", err)
			}
			// Rendering must not change the template's state.
			for range 2 {
				got, err := tmpl.Render(data)
				if err != nil || got != tt.want {
					t.Fatalf("got %q, %v, want %q", got, err, tt.want)
				}
			}
		})
	}
}

func TestParse_Errors(t *testing.T) {
	t.Parallel()
	const allowed = "allowed: and, date, default, eq, ge, gt, index, join, json, le, len, linebreaks, lower, lt, money, ne, not, number, or, plural, printf, rawurl, slackescape, slice, time, trim, truncate, upper, urlquery"
	tests := []struct {
		name, template, want string
		line                 int
		form                 safetemplate.Form
	}{
		{name: "clock", template: "a\n{{now}}", line: 2, want: `unknown function "now"; ` + allowed + "; a variable needs a dot, as in {{.now}}"},
		{name: "call", template: "{{call .f}}", line: 1, want: `unknown function "call"; ` + allowed},
		{name: "hidden function", template: "{{_print `x` .f}}", line: 1, want: `unknown function "_print"; ` + allowed},
		{name: "call within parentheses", template: "{{upper (html .a)}}", line: 1, want: `unknown function "html"; ` + allowed},
		{name: "unclosed", template: "a\n\n{{.x", line: 3, want: "unclosed action"},
		{name: "no end", template: "{{if .x}}", line: 1, want: "unexpected EOF"},
		{name: "define", template: `{{define "x"}}y{{end}}{{.a}}`, line: 1, want: "define and block are not supported; write the content inline"},
		{name: "define only", template: `{{define "x"}}y{{end}}`, line: 1, want: "define and block are not supported; write the content inline"},
		{name: "block", template: `{{block "x" .a}}y{{end}}`, line: 1, want: "define and block are not supported; write the content inline"},
		{name: "recursion", template: "x\n" + `{{template "t" .a}}`, line: 2, want: `{{template "t" .a}} is not supported; write the content inline, or use {{include "FILE"}} in a message template`},
		{name: "all data", template: "{{json .}}", line: 1, want: "cannot use {{.}} outside range or with; reference a variable, such as .order_id"},
		{name: "all data by $", template: "{{range .x}}\n{{$}}{{end}}", line: 2, want: "cannot use $ by itself; reference a variable, such as $.order_id"},
		{name: "all data in else", template: "{{with .x}}{{.}}{{else}}{{.}}{{end}}", line: 1, want: "cannot use {{.}} outside range or with; reference a variable, such as .order_id"},
		{name: "page that cannot be escaped", form: safetemplate.HTML, template: "<p>\n<a href='{{.x}}", line: 1, want: "the HTML has an unclosed tag, attribute, comment, script or style"},
		{name: "not UTF-8", template: "\xff", line: 1, want: "the template is not valid UTF-8"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			_, err := safetemplate.Parse(tt.template, tt.form)
			e, ok := err.(*safetemplate.Error)
			if !ok {
				t.Fatalf("got error %v, want a *safetemplate.Error", err)
			}
			if diff := cmp.Diff(safetemplate.Error{Line: tt.line, Message: tt.want}, *e); diff != "" {
				t.Errorf("error (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRender_Errors(t *testing.T) {
	t.Parallel()
	data := map[string]any{"x": "x", "list": []any{1.0, 2.0}, "obj": map[string]any{"a": 1.0}, "é": "é", "n": 1e12, "fmt": "%9999d", "app": "myapp://open"}
	const unsafe = " is unsafe in this HTML context: a variable can only supply the URL schemes http, https and mailto, " +
		`and only keywords and numbers in CSS; put anything else in the template, as in href="tel:{{.number}}"`
	grow := `{{$x := "aaaaaaaaaaaaaaaa"}}{{range 60}}{{$x = printf "%s%s" $x $x}}{{end}}{{$x}}`
	tests := []struct {
		name, template, want string
		line                 int
		form                 safetemplate.Form
	}{
		{name: "absent", template: "a\nb {{.absent}}", line: 2, want: ".absent is not set"},
		{name: "absent in a page", form: safetemplate.HTML, template: "<p>\n{{.absent}}</p>", line: 2, want: ".absent is not set"},
		{name: "link that begins with a value", form: safetemplate.HTML, template: "<p>\n<a href=\"{{.app}}\">", line: 2, want: ".app" + unsafe},
		{name: "style", form: safetemplate.HTML, template: `<p style="color: {{.app | lower}}">`, line: 1, want: ".app | lower" + unsafe},
		{name: "comment for Outlook in a style", form: safetemplate.HTML, template: `<style><!--[if mso]></style>`, line: 1, want: "<!--[if mso]>" + unsafe},
		{name: "absent as JSON", form: safetemplate.JSON, template: "{{.absent}}", line: 1, want: ".absent is not set"},
		{name: "absent field", template: "{{.obj.b}}", line: 1, want: ".obj.b is not set"},
		{name: "absent index", template: `{{index .obj "b"}}`, line: 1, want: `index .obj "b" is not set`},
		{name: "absent in printf", template: `{{printf "%s" .absent}}`, line: 1, want: `printf "%s" .absent: argument 1 is not set`},
		{name: "absent in upper", template: `{{upper .absent}}`, line: 1, want: `upper .absent: is not set`},
		{name: "printf without a value", template: `{{printf "%s %s" .x}}`, line: 1, want: `printf "%s %s" .x: the number of arguments does not match the verbs in the format`},
		{name: "printf width", template: `{{printf .fmt 1}}`, line: 1, want: `printf .fmt 1: the format must not contain * or more than 3 consecutive digits; widths are limited to 999, and literal text can go outside printf`},
		{name: "list", template: "{{.list}}", line: 1, want: ".list is a list; use range, join or json"},
		{name: "object", template: "{{.obj}}", line: 1, want: ".obj is an object; select one of its fields or use json"},
		{name: "join of no list", template: `{{join "," .x}}`, line: 1, want: `join "," .x: join requires a list`},
		{name: "no order", template: "{{if lt .x 1}}{{end}}", line: 1, want: "lt .x 1: can only compare two numbers or two strings"},
		{name: "endless loop", template: "{{range .n}}{{end}}", line: 1, want: "the template exceeds the limit of 100000 steps; use fewer loop iterations"},
		{name: "nested loops", template: "{{range 9999}}{{range 9999}}{{$x := 1}}{{end}}{{end}}", line: 1, want: "the template exceeds the limit of 100000 steps; use fewer loop iterations"},
		{name: "long output", template: `{{range 9999}}{{printf "%999s" "x"}}{{end}}`, line: 1, want: "the rendered output exceeds the limit of 1048576 bytes"},
		{name: "growing value", template: grow, line: 1, want: `printf "%s%s" $x $x: the rendered output exceeds the limit of 1048576 bytes`},
		{name: "invalid UTF-8", template: `{{"\xc3"}}`, line: 1, want: "the rendered output is not valid UTF-8"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tmpl, err := safetemplate.Parse(tt.template, tt.form)
			if err != nil {
				t.Fatalf("Parse: %v", err)
			}
			_, err = tmpl.Render(data)
			e, ok := err.(*safetemplate.Error)
			if !ok {
				t.Fatalf("got error %v, want a *safetemplate.Error", err)
			}
			if diff := cmp.Diff(safetemplate.Error{Line: tt.line, Message: tt.want}, *e); diff != "" {
				t.Errorf("error (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUses(t *testing.T) {
	t.Parallel()
	tmpl, err := safetemplate.Parse(strings.Join([]string{
		"{{.a}}{{if .b}}{{.c.d}}{{end}}",
		"{{range .list}}{{.inner}}{{$.e}}{{else}}{{.f}}{{end}}",
		"{{with $x := .g}}{{$x.h}}{{.i}}{{end}}{{(index .j 0).k | default .a}}",
	}, "\n"), safetemplate.Text)
	if err != nil {
		t.Fatal(err)
	}
	want := []safetemplate.Use{{"a", 1}, {"b", 1}, {"c", 1}, {"list", 2}, {"e", 2}, {"f", 2}, {"g", 3}, {"j", 3}, {"a", 3}}
	if diff := cmp.Diff(want, tmpl.Uses()); diff != "" {
		t.Errorf("uses (-want +got):\n%s", diff)
	}
}

func TestRender_ReadsOnlyReferencedVariables(t *testing.T) {
	t.Parallel()
	tmpl, err := safetemplate.Parse("{{range .list}}{{.}}{{end}}", safetemplate.Text)
	if err != nil {
		t.Fatal(err)
	}
	list := []any{json.Number("1")}
	if _, err := tmpl.Render(map[string]any{"list": list, "other": make(chan int)}); err != nil {
		t.Fatal(err)
	}
	if list[0] != json.Number("1") {
		t.Errorf("the caller's data was changed to %#v", list[0])
	}
}

// The fast path for plain templates has the same output, errors and cost as normal execution.
func TestRender_FastPathMatchesExecution(t *testing.T) {
	t.Parallel()
	const executes = "{{if false}}{{end}}"
	for _, template := range []string{"", "text", "{{.s}}", "a {{.s}} b {{.t}}{{.s}}", "a{{- .s -}} b", "{{.n}} {{.s}}", "{{.absent}}", "{{.s}}{{.list}}", "{{.s.x}}", "{{.bad}}", "{{/* c */}}{{.s}}", "{{.long}}{{.long}}"} {
		data := map[string]any{"s": "<é>", "t": "", "n": 3.0, "list": []any{"x"}, "bad": "\xff", "long": strings.Repeat("x", safetemplate.MaxOutput/2+1)}
		var texts, errs [2]string
		var left [2]bool
		for i, text := range []string{template, template + executes} {
			tmpl, err := safetemplate.Parse(text, safetemplate.Text)
			if err != nil {
				t.Fatal(err)
			}
			budget := safetemplate.NewBudget()
			texts[i], err = tmpl.RenderWithin(budget, data)
			if err != nil {
				errs[i] = err.Error()
			}
			rest, err := safetemplate.Parse("{{.rest}}", safetemplate.Text)
			if err != nil {
				t.Fatal(err)
			}
			_, err = rest.RenderWithin(budget, map[string]any{"rest": strings.Repeat("x", safetemplate.MaxOutput-len(texts[i]))})
			left[i] = err == nil
		}
		if texts[0] != texts[1] || errs[0] != errs[1] || left[0] != left[1] {
			t.Errorf("%q: got %.40q, %s, %v; executed it gives %.40q, %s, %v", template, texts[0], errs[0], left[0], texts[1], errs[1], left[1])
		}
	}
}
