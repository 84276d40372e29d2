package safetemplate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestRender_OptionalNestedFields(t *testing.T) {
	t.Parallel()
	for _, form := range []safetemplate.Form{safetemplate.Text, safetemplate.HTML, safetemplate.URL} {
		for _, item := range []string{`null`, `{}`, `{"a":null}`, `{"a":{}}`, `{"a":{"b":null}}`} {
			for _, field := range []string{".a.b", "$x.a.b", "(index $.v 0).a.b", `(index . "a" "b")`, "$.absent.a.b"} {
				render := func(body string) (string, error) {
					return renderValue(t, form, "{{range $x := .v}}"+strings.ReplaceAll(body, "F", field)+"{{end}}", "["+item+"]")
				}
				got, err := render(`{{if F}}x{{end}}{{with F}}x{{end}}{{range F}}x{{end}}{{F | default 1}}{{default 2 F}}{{or F 3}} {{not F}} {{eq F 1}}`)
				if want := "123 true false"; err != nil || got != want {
					t.Errorf("%s of %s: got %q, %v, want %q", field, item, got, err, want)
				}
				for _, body := range []string{"{{F}}", "{{upper F}}", `{{printf "%v" F}}`, "{{len F}}", "{{slice F 0}}"} {
					if got, err := render(body); err == nil || !strings.HasSuffix(err.Error(), "is not set") {
						t.Errorf("%s with %s of %s: got %q, %v, want a missing value error", body, field, item, got, err)
					}
				}
			}
		}
	}
}

func TestRender_Access(t *testing.T) {
	t.Parallel()
	const fails = ""
	for _, tt := range []struct{ template, value, want string }{
		{`{{json .v}} {{len .v}}{{if .v.a.b}}x{{end}}`, `{"a":null}`, `{"a":null} 1`},
		{`{{index .v "a-b" 1}}`, `{"a-b":[1,2]}`, "2"},
		{`{{slice .v 0 1 | upper}}.`, `"émile"`, "É."},
		{`{{slice .v 0 6}}`, `"ご注文"`, "ご注"},
		{`{{json (slice .v 1)}}{{json (slice .v 0 1 2)}}`, `[1,2,3]`, "[2,3][1]"},
		{`{{if .v.a}}x{{end}}`, `"text"`, fails},
		{`{{index .v 1}}`, `[1]`, fails}, {`{{index .v 65}}`, `{"A":1}`, fails},
		{`{{slice .v 0 3}}`, `"ab"`, fails}, {`{{slice .v 2 1}}`, `"ab"`, fails}, {`{{slice .v -1}}`, `"ab"`, fails},
		{`{{slice .v "0"}}`, `"ab"`, fails}, {`{{slice .v 0}}`, `12`, fails},
	} {
		got, err := renderValue(t, safetemplate.Text, tt.template, tt.value)
		if got != tt.want || (err != nil) != (tt.want == fails) {
			t.Errorf("%s of %s: got %q, %v, want %q", tt.template, tt.value, got, err, tt.want)
		}
	}
}

func TestSlice_KeepsCharactersWhole(t *testing.T) {
	t.Parallel()
	const text = "aüご🎉z"
	for _, form := range []safetemplate.Form{safetemplate.Text, safetemplate.HTML} {
		for at := range len(text) + 1 {
			got, err := renderValue(t, form, fmt.Sprintf("{{slice .v 0 %d}}|{{slice .v %[1]d}}", at), `"`+text+`"`)
			if head, tail, _ := strings.Cut(got, "|"); err != nil || head+tail != text || len(head) < at || len(head) > at+3 {
				t.Errorf("offset %d: got %q, %v", at, got, err)
			}
		}
	}
}
