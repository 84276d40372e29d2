package phrase

import (
	"strings"
	"testing"
)

func TestCarrierError(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]string{
		"undelivered 30007":           "spam filter",
		"delivery_failed 40001,40008": "landline",
		"delivery_failed 40010":       "10DLC",
		"undelivered 300071":          "",
		"delivered":                   "",
	} {
		if got := CarrierError(status); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", status, got, want)
		}
	}
}
