package providertext

import (
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestIndexContent(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		`{"pin":"482","data":[7,12345678901234567890]}`: "pin 482 data 7 12345678901234567890",
		`{"text":"Code:\n\u00c9T\u00c9-42"}`:            "text code été 42",
		`{"pin":"1","pin":"2"}`:                         "pin 1 pin 2",
		`Code 482`:                                      "code 482",
	} {
		if got := strings.Fields(string(indexContent(notifier.Content(content)))); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s has the words %q, want %q", content, got, want)
		}
	}
}
