package spelling_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/spelling"
)

func TestAddress(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("740f4707", 8)
	for written, want := range map[string]string{
		"+15555550100":                     "+15555550100",
		"+1 (555) 555-0100":                "+15555550100",
		"+1.555.555.0100":                  "+15555550100",
		" +1\u00a0555\u2011555\u20130100 ": "+15555550100",
		"\u202a+1 555 555 0100\u202c":      "+15555550100",
		"tel:+1-555-555-0100":              "+15555550100",
		"0049 30 / 123456":                 "+4930123456",
		"+49 (0)30 123456":                 "+4930123456",
		"0044 (0) 20 7946 0958":            "+442079460958",
		"+39 (0)6 123456":                  "+3906123456",
		"555-0100":                         "555-0100",
		"+1 555 555 0100 ext. 5":           "+1 555 555 0100 ext. 5",
		"+1 555 + 555 0100":                "+1 555 + 555 0100",
		"+1 555 555 0100 555 0100":         "+1 555 555 0100 555 0100",
		"+1 555 555 0100\n":                "+1 555 555 0100\n",

		" Ann@Example.com ":              "Ann@Example.com",
		"mailto:ann@example.com":         "ann@example.com",
		"ann@bücher.example":             "ann@xn--bcher-kva.example",
		"ann@BU\u0308CHER.example":       "ann@xn--bcher-kva.example",
		"ann@xn--bcher-kva.example":      "ann@xn--bcher-kva.example",
		"ann@bücher_.example":            "ann@bücher_.example",
		"zoë@example.com":                "zoë@example.com",
		" https://bücher.example/Hook ":  "https://xn--bcher-kva.example/Hook",
		"https://bücher.example:8443/ü":  "https://xn--bcher-kva.example:8443/ü",
		"https://Example.com/a?b=+1 555": "https://Example.com/a?b=+1 555",

		token:             token,
		" " + token + " ": token,
		"<" + strings.Repeat("740F4707 ", 8)[:71] + ">": strings.ToUpper(token),
		"<740f4707 BEBCF74F>":                           "<740f4707 BEBCF74F>",
		"fGh-12345678:APA91b_":                          "fGh-12345678:APA91b_",
		"<a b>":                                         "<a b>",
		"":                                              "",
		" ":                                             "",
	} {
		if got := spelling.Address(written); got != want {
			t.Errorf("%q: got %q, want %q", written, got, want)
		}
		if got := spelling.Address(want); got != want {
			t.Errorf("%q: its own form is %q, want it unchanged", want, got)
		}
	}
}
