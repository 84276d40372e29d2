package templates_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func TestRender_ReplyTo(t *testing.T) {
	t.Parallel()
	const a, b, two = "a@x.example", "b@x.example", "C <c@x.example>, D <d@x.example>"
	const fails = "an error"
	data := map[string]any{"a": a, "b": b, "two": two, "bare": a + ", " + b, "quote": `"`, "empty": "", "marker": a + "\xff, \xfe" + b,
		"list": []any{a, b}, "long": slices.Repeat([]any{a}, 51)}
	for text, want := range map[string]any{
		"Host <{{.a}}>, Guest <{{.b}}>":      []any{"Host <" + a + ">", "Guest <" + b + ">"},
		"{{.a}}; {{.b}}":                     []any{a, b},
		"{{.a}}, b@x.example":                []any{a, b},
		"a@x.example, Lee, Bo <b@x.example>": []any{a, "Lee, Bo <" + b + ">"},
		`{{join ", " .list}}`:                []any{a, b},
		"{{range .list}}<{{.}}>, {{end}}":    []any{"<" + a + ">", "<" + b + ">"},
		"{{.quote}} <{{.a}}>, {{.b}}":        []any{`" <` + a + ">", b},
		"{{.a}}{{if .empty}}, {{.b}}{{end}}": a,
		"{{.empty}}, {{.b}}":                 b,
		"{{.empty}}":                         nil,
		"{{.a}}, nobody":                     fails,
		`{{join ", " .long}}`:                fails,
		// Data cannot add an address.
		"{{.two}}":                      two,
		"{{.two}} <{{.a}}>, {{.b}}":     []any{two + " <" + a + ">", b},
		"{{.a}}, {{.b}} <h@x.example>":  a + ", " + b + " <h@x.example>",
		`"A <{{.a}}>, B" <h@x.example>`: `"A <` + a + `>, B" <h@x.example>`,
		"{{.bare}}":                     fails,
		"{{.marker}}":                   fails,
	} {
		fields, err := loadSingleTemplate(t, notifier.ChannelEmail, "subject: s\ntext: t\nreply_to: '"+text+"'").Render(data)
		got := fields["reply_to"]
		if err != nil {
			got = fails
		}
		if !cmp.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestLint_AddressInDisplayName(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{
		`reply_to: '{{.a}}, Guest <{{.b}}>'`:    "reply_to: the value before the separator",
		`reply_to: '<{{.a}}>, Guest <{{.b}}>'`:  "",
		`reply_to: '"{{.a}}, Inc." <{{.b}}>'`:   "",
		`from: 'Host <{{.a}}>, Guest <{{.b}}>'`: "from: only the last address",
		`from: '{{.a}}, Inc. <{{.b}}>'`:         "",
	} {
		got := ""
		for _, warning := range loadSingleTemplate(t, notifier.ChannelEmail, "subject: s\ntext: t\n"+field).Lint(nil, false) {
			got += warning.Message
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", field, got, want)
		}
	}
}
