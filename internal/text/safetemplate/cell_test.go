package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestCell(t *testing.T) {
	for _, tt := range []struct{ template, x, locale, want string }{
		{`{{.x}}`, "f", "", "f"},
		{`{{if .x}}1{{else}}{{.x}}{{end}} {{not .x}} {{or .x "b"}} {{with .x}}1{{end}}`, "FALSE", "", "FALSE true b "},
		{`{{if .x}}{{.x}}{{end}} {{len .x}} {{json .x}} {{slice .x 1}}`, "0041", "", `0041 4 "0041" 041`},
		{`{{eq .x "f"}} {{eq .x false}} {{ne true .x}} {{default "d" .x}} {{json .x}} {{len .x}}`, "f", "", `true true true f "f" 1`},
		{`{{eq .x "0"}} {{eq .x 0}} {{eq .x "0.0"}} {{if .x}}1{{end}}`, "0", "", "true true false "},
		{`{{gt .x 9}} {{lt 9 .x}} {{gt .x "9"}} {{gt .x .nine}} {{printf "%03d %.1f %s" .x .x .x}}`, "10", "", "true true true true 010 10.0 10"},
		{`{{eq .x .nine}} {{eq .x 9}}`, "9,00", "", "true true"},
		{`{{eq .x .nine}} {{lt .x .nine}}`, "09", "", "false false"},
		{`{{eq .x .nine}}`, "2.500", "", "false"},
		{`{{eq .x 9}} {{eq .x .nine}} {{gt .x "A"}}`, "Ann", "", "false false true"},
		{`{{.x}} {{money .x "USD"}}`, "2.500", "de", "2.500 $2,500.00"},
		{`{{.x}} {{upper .x}} {{eq .x "2.500"}}`, "2.500", "", "2.500 2.500 true"},
		{`{{money .x "USD"}}`, "2.500", "", "-file-locale"},
		{`{{eq .x 2500}}`, "2.500", "", "-file-locale"},
		{`{{date .x "long"}} {{lt .x "2026-04-01"}}`, "4/3/2026", "en-GB", "March 4, 2026 true"},
		{`{{.x}} {{range .x}}<{{.}}>{{end}} {{join "+" .x}} {{len .x}} {{index .x 1}}`, `{a,"b c"}`, "", `{a,"b c"} <a><b c> a+b c 2 b c`},
		{`{{range .x}}1{{else}}none{{end}}`, "{}", "", "none"},
	} {
		template, err := safetemplate.Parse(tt.template, safetemplate.Text)
		if err != nil {
			t.Fatal(err)
		}
		got, err := template.Render(map[string]any{"x": safetemplate.Cell(tt.x, tt.locale), "nine": safetemplate.Cell("9", "")})
		if err != nil && strings.HasPrefix(tt.want, "-") && strings.Contains(err.Error(), tt.want) {
			continue
		}
		if got != tt.want {
			t.Errorf("%s with %q: got %q, %v; want %q", tt.template, tt.x, got, err, tt.want)
		}
	}
}
