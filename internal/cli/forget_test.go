package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestPrintTimeline_ErasedRecipient(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printTimeline(&out, &notifier.Notification{Key: "k"})
	if want := "to (erased)  key k"; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want it to contain %q", out.String(), want)
	}
}
