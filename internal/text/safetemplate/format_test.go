package safetemplate_test

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// renderFor returns the output with ordinary spaces, or the error.
func renderFor(locale safetemplate.Locale, form safetemplate.Form, text string, data map[string]any) string {
	t, err := safetemplate.Parse(text, form)
	if err != nil {
		return "parse: " + err.Error()
	}
	s, err := t.RenderFor(locale, safetemplate.NewBudget(), data)
	if err != nil {
		return "render: " + err.Error()
	}
	return strings.NewReplacer("\u00a0", " ", "\u202f", " ").Replace(s)
}

func TestFormat_DocumentedExamples(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/templates.md")
	_, section, _ := strings.Cut(string(page), "\n## Formatting\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile("(?m)^\\| `(.*)` \\| (.*) \\| (.*) \\|").FindAllStringSubmatch(section, -1)
	if len(rows) == 0 {
		t.Fatalf("no examples found: %v", err)
	}
	data := map[string]any{"total": 1234, "cents": 1999, "weight": 1234.5, "paid_at": "2026-03-14T23:30:00Z", "comment": "Leave it at the door"}
	for _, row := range rows {
		for i, locale := range []safetemplate.Locale{{Recipient: "en-US", TimeZone: "America/New_York"}, {Recipient: "de-DE", TimeZone: "Europe/Berlin"}} {
			if got := renderFor(locale, safetemplate.Text, row[1], data); got != row[2+i] {
				t.Errorf("%s in %v = %q, want %q", row[1], locale, got, row[2+i])
			}
		}
	}
}

func TestFormat(t *testing.T) {
	type n = json.Number
	const plurals = `{{range .v}}{{plural . "=0" "none" "one" "one" "few" "few" "many" "many" "other" "#"}} {{end}}`
	for _, tc := range []struct {
		recipient, text, template string
		v                         any
		want                      string
	}{
		{"", "", `{{money .v "usd"}}`, n("1.005"), "$1.01"},
		{"", "", `{{money .v "USD"}}`, n("1.00499999999999999999"), "$1.00"},
		{"", "", `{{money .v "USD"}}`, n("4503599627370496.25"), "$4,503,599,627,370,496.25"},
		{"", "", `{{money 4503599627370496.25 "USD"}}`, nil, "$4,503,599,627,370,496.25"},
		{"", "", `{{range .v}}{{money (.a | default 0) "USD"}}{{end}}`, []any{map[string]any{"a": n("-12345678901234567.89")}}, "-$12,345,678,901,234,567.89"},
		{"", "", `{{money .v "USD"}}`, "-0.001", "$0.00"},
		{"", "", `{{money .v "JPY" "minor"}} {{money .v "KWD" "minor"}}`, n("1.5e3"), "¥1,500 KWD 1.500"},
		{"", "", `{{number .v 18}}`, "99999999999999999999.5", "99,999,999,999,999,999,999.500000000000000000"},
		{"en-in", "", `{{.v | number}}`, 12345678, "1,23,45,678"},
		{"nl", "", `{{number .v}}`, n("-1234.5678"), "-1.234,568"},
		{"xx", "de", `{{number .v}}`, 1.5, "1,5"},
		{"de-us-u-ca-gregory", "", `{{date .v}}`, "2026-03-14", "14.03.2026"},
		{"sv", "", `{{date .v "short"}}`, "2028-02-29", "2028-02-29"},
		{"fi", "", `{{date .v "full"}}`, "2026-03-04", "keskiviikkona 4. maaliskuuta 2026"},
		{"th", "", `{{date .v "long"}}`, "2026-03-04", "4 มีนาคม 2026"},
		{"zh-tw", "", `{{time .v}}`, "2026-03-04T23:30:00Z", "下午3:30"},
		{"en-gb", "", `{{range .v}}{{time .}} {{end}}`, []any{"2027-03-04 09:00:00.737773+00", "2027-03-04 09:00:00 UTC"}, "01:00 01:00 "},
		{"zh-hk", "", `{{date .v "short"}}`, "2026-03-04", "4/3/2026"},
		{"ja", "pl", plurals, []any{0, n("1.0"), 22, 12, n("1.50"), n("10000000000000000001")}, "none one few many 1.5 many "},
		{"ru", "", plurals, []any{1, 21, "1.0001"}, "one 21 one "},
		{"", "", `{{.v | truncate 3}} {{truncate 4 .v}}`, "🇩🇪e\u0301ab", "🇩🇪e\u0301… 🇩🇪e\u0301ab"},
		// A formatting function does not change how the rest of the template treats numbers.
		{"", "", `{{number 1}}{{range .v}} {{.}} {{json .}} {{printf "%.1f" .}} {{eq . 10.5}} {{gt . 1}} {{not .}}{{end}}`,
			[]any{n("10.50"), n("0.00")}, "1 10.5 10.5 10.5 true true false 0 0 0.0 false false true"},
	} {
		locale := safetemplate.Locale{Recipient: tc.recipient, Text: tc.text, TimeZone: "America/Los_Angeles"}
		if got := renderFor(locale, safetemplate.Text, tc.template, map[string]any{"v": tc.v}); got != tc.want {
			t.Errorf("%s with %v = %q, want %q", tc.template, tc.v, got, tc.want)
		}
	}
}

func TestFormat_Errors(t *testing.T) {
	data := map[string]any{"secret": "1,234", "huge": "1e999", "half": 0.5, "local": "2026-03-14T09:30:00"}
	for text, want := range map[string]string{
		`{{money .a}}`:                  "parse: money: wrong number",
		`{{.a | number 2}}`:             "parse: number: wrong number or order",
		`{{money .a "EURO"}}`:           "parse: money: the currency",
		`{{money .a ""}}`:               "parse: money: the currency",
		`{{date .a "2006"}}`:            "parse: date: the style",
		`{{plural .a "item" "items"}}`:  "parse: plural: each text",
		`{{plural .a "one" "item"}}`:    `parse: plural: the category "other"`,
		`{{truncate 0 .a}}`:             "parse: truncate: the length",
		`{{truncate .secret 40}}`:       "render: truncate .secret 40: the length",
		`{{number .a}}`:                 "render: number .a: argument 1 is not set",
		`{{number .secret}}`:            "render: number .secret: the value must be a number",
		`{{number .huge}}`:              "at most 20 digits",
		`{{money .half "EUR" "minor"}}`: "must be an integer",
		`{{date .local}}`:               "with an offset",
	} {
		if got := renderFor(safetemplate.Locale{}, safetemplate.Text, text, data); !strings.Contains(got, want) || strings.Contains(got, "1,234") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestVerbatimHTML_Escaping(t *testing.T) {
	data := map[string]any{"trusted": safetemplate.TrustedHTML(`<b>"a"</b>`), "empty": safetemplate.TrustedHTML(""), "other": "<i>", "tag": "img"}
	for text, want := range map[string]string{
		`{{.trusted}}{{.other}}`:        `<b>"a"</b>&lt;i&gt;`,
		`{{.trusted | default "x"}}`:    `<b>"a"</b>`,
		`{{.empty | default .other}}`:   `&lt;i&gt;`,
		`{{slice .trusted 0 2}}`:        `&lt;b`,
		`{{truncate 3 .trusted}}`:       `&lt;b…`,
		`<p title="{{.trusted}}">`:      `<p title="&#34;a&#34;">`,
		`<{{.tag}}>`:                    `&lt;img>`,
		`<!-- {{.other}} -->{{.other}}`: `<!--  -->&lt;i&gt;`,
		`<!-- a {{.tag}} <{{.tag}} -->`: `<!-- a  &lt; -->`,
		`<!-- a {{.tag}} --><{{.tag}}>`: `<!-- a  -->&lt;img>`,
	} {
		if got := renderFor(safetemplate.Locale{}, safetemplate.VerbatimHTML, text, data); got != want {
			t.Errorf("%s = %q, want %q", text, got, want)
		}
	}
}
