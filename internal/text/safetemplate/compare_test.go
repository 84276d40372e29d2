package safetemplate_test

import (
	"encoding/json"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestCompare_DecimalStrings(t *testing.T) {
	t.Parallel()
	tmpl, err := safetemplate.Parse("{{if lt .a .b}}<{{end}}{{if gt .a .b}}>{{end}}{{if eq .a .b}}={{end}}", safetemplate.Text)
	if err != nil {
		t.Fatal(err)
	}
	const fails = "an error"
	for _, tt := range []struct {
		a, b any
		want string
	}{
		{"120.00", "50.00", ">"},
		{"-5", "-10.5", ">"},
		{"120.00", 50, ">"},
		{0, "0.00", "="},
		{"19.99", json.Number("19.99"), "="},
		{"9007199254740992.1", "9007199254740992.2", "<"},
		{json.Number("100000000000000000000"), "99.5", ">"},
		{safetemplate.Cell("120,00", "de"), "50.00", ">"},
		{"1.10", "1.1", ""}, // the same amount, but not the same string
		{"01067", "2", "<"},
		{"+49", "+5", "<"},
		{"1e3", "2", "<"},
		{"2026-01-02", "2026-10-01", "<"},
		{"2026-01-02", "2027", "<"},
		{"1.2.3", "1.3", "<"},
		{"A12", "5", ">"},
		{"", "5", "<"},
		{"+49", "5", "<"},
		{"$5.00", "$0.00", ">"},
		{safetemplate.Cell("1,200.00", "en"), "50.00", ">"},
		{"1,200.00", "50.00", fails},
		{"50", "1.200,00", fails},
		{"1\u202f200,00\u00a0€", "50", fails},
		{"CHF 1'200", "50", fails},
		{"1,20,000", "50", fails},
		{"120,50", "50", fails},
		{"-$120", "50", fails},
		{"+120.00", "50", fails},
		{"120 ", "50", fails},
		{"100%", "50", fails},
		{"$5.00", "$120.00", "<"},
		{"$1,200.00", "$0.00", ">"},
		{"$1,200", "$900", ">"},
		{"$12.50", "$0", ">"},
		{"-$5.00", "$0.00", "<"},
		{"-$5.00", "-$120.00", ">"},
		{"9,50 €", "1.200,00 €", "<"},
		{"₹1,20,000.00", "₹9,000.00", ">"},
		{"KD 9.250", "KD 10.500", "<"},
		{"9%", "10%", "<"},
		{"($5.00)", "($5.00)", "="},
		{safetemplate.Cell("$5.00", "en"), "$120.00", "<"},
		{"$5.00", "€120.00", fails},
		{"$1,200.00", "$5,50", fails},
		{"1.250 kg", "2 kg", fails}, // 1250 in German
		{"1,200 €", "900 €", fails},
		{"9 kg", "10 g", fails},
		{"($5.00)", "($120.00)", fails},
		{"007", 7, fails},
		{"1", true, fails},
	} {
		got, err := tmpl.Render(map[string]any{"a": tt.a, "b": tt.b})
		if err != nil {
			got = fails
		}
		if got != tt.want {
			t.Errorf("%#v and %#v: got %q, %v, want %q", tt.a, tt.b, got, err, tt.want)
		}
	}
}
