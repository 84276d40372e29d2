package safetemplate_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func renderValue(t *testing.T, form safetemplate.Form, template, value string) (string, error) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(value))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		t.Fatal(err)
	}
	tmpl, err := safetemplate.Parse(template, form)
	if err != nil {
		t.Fatalf("Parse(%q): %v", template, err)
	}
	return tmpl.Render(map[string]any{"v": v})
}

func TestPrintf_MatchesFmt(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		value, verbs string
		same         any
	}{
		{"20", "eEfFgG", 20.0}, {"20.00", "eEfFgG", 20.0}, {"0", "eEfFgG", 0.0}, {"-3", "eEfFgG", -3.0},
		{"19.9", "beEfFgGxXv", 19.9}, {"1e21", "eEfFgGv", 1e21},
		{"65", "bcdoOqxXUvT", int64(65)}, {"65.0", "bcdoOqxXUv", 65}, {"19.9", "s", "19.9"}, {"20", "s", "20"},
		{`"é%!"`, "sqxXv", "é%!"}, {"true", "tv", true},
	} {
		for _, verb := range tt.verbs {
			for _, options := range []string{"", ".2", "+08.3", "-9", "#", " ", "6[1]"} {
				format := "a %" + options + string(verb) + "%%!"
				got, err := renderValue(t, safetemplate.Text, `{{printf "`+format+`" .v}}`, tt.value)
				if want := fmt.Sprintf(format, tt.same); err != nil || got != want {
					t.Errorf("%q of %s: got %q, %v, want %q", format, tt.value, got, err, want)
				}
			}
		}
	}
}

func TestPrintf_LargeNumbersAndErrors(t *testing.T) {
	t.Parallel()
	const fails = ""
	for _, tt := range []struct{ format, value, want string }{
		{"%.2f", "9007199254740993", "9007199254740993.00"},
		{"%d %.1[1]f %.2[1]e", "-123456789012345678901", "-123456789012345678901 -123456789012345678901.0 -1.23e+20"},
		{"%x", "18446744073709551616", "10000000000000000"},
		{"%d", "1e21", "1000000000000000000000"},
		{"%d", "19.9", fails}, {"%f", `"20"`, fails}, {"%d", `"%!"`, fails}, {"%f", "1e999999999", fails},
		{"%z", "1", fails}, {"%d%", "1", fails}, {"%[0]d", "1", fails}, {"%[2]d", "1", fails}, {"none", "1", fails},
	} {
		got, err := renderValue(t, safetemplate.Text, `{{printf "`+tt.format+`" .v}}`, tt.value)
		if got != tt.want || (err != nil) != (tt.want == fails) {
			t.Errorf("%q of %s: got %q, %v, want %q", tt.format, tt.value, got, err, tt.want)
		}
	}
}

func TestStrictInt(t *testing.T) {
	t.Parallel()
	for template, want := range map[string]string{
		`{{.v}} {{printf "%02d" .v}} {{gt .v 0}} {{json .v}} {{slice "ab" .v}}`: "1 01 true 1 b",
		`{{printf "%f" .v}}`: "",
		`{{printf "%s" .v}}`: "",
	} {
		tmpl, err := safetemplate.Parse(template, safetemplate.Text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := tmpl.Render(map[string]any{"v": safetemplate.StrictInt(1)}); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", template, got, err, want)
		}
	}
}
