package providertext

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestRedact_KeepsTheTemplatesFixedWords(t *testing.T) {
	t.Parallel()
	const (
		fixed    = "If you asked for it, your code is \n and unique"
		response = "your code was sent if you like fox"
	)
	for _, tc := range []struct{ secret, fixed, want string }{
		{"481516", fixed, response},
		{"fox", fixed, "your code was sent if you like …"},
		{"YOUR fox", fixed, "… code was sent if you like …"},
		{"you you", fixed, "your code was sent if … like fox"},
		{"barcodes", fixed, "your … was sent if you like fox"},
		{"481516", "", "… was sent … like fox"}, // the template has changed
	} {
		content := notifier.Content(`{"text": "If you asked for it, your code is ` + tc.secret + ` and unique"}`)
		r := Redactor{Delivery: &notifier.Delivery{Content: content, FixedText: tc.fixed, Terms: notifier.Terms{Secret: true}}}
		if got := r.Redact(response); got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.secret, got, tc.want)
		}
	}
}
