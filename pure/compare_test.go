package pure_test

import (
	"encoding/json"
	"testing"

	"github.com/notifier/notifier/pure"
)

func TestCompare_DecimalStrings(t *testing.T) {
	t.Parallel()
	tmpl, err := pure.Parse("{{if lt .a .b}}<{{end}}{{if gt .a .b}}>{{end}}{{if eq .a .b}}={{end}}", pure.Text)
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
		{pure.Cell("120,00", "de"), "50.00", ">"},
		{"1.10", "1.1", ""}, // the same amount, but not the same string
		{"01067", "2", "<"},
		{"+49", "+5", "<"},
		{"1e3", "2", "<"},
		{"2026-01-02", "2026-10-01", "<"},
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
