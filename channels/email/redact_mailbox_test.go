package email

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestRedactMailbox(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ mailbox, reply, want string }{
		{"ann@example.com", "<ANN@Example.com>: ann@example.comann@example.com", "<MASK>: MASKMASK"},
		{"ann@example.com", "ann@example.co", "ann@example.co"},
		{"straße@example.com", "\xff STRAẞE@example.com unknown", "\xff MASK unknown"},
		{`"ann lee"@example.com`, `"ann lee"@example.com or Ann Lee@example.com`, "MASK or MASK"},
		{"", "Ok", "Ok"},
	} {
		want := strings.ReplaceAll(tc.want, "MASK", notifier.Redact(tc.mailbox))
		if got := redactMailbox(tc.reply, tc.mailbox); got != want {
			t.Errorf("%q: got %q, want %q", tc.reply, got, want)
		}
	}
}

// Every SMTP reply is redacted, so that must not compile a pattern.
func TestRedactMailbox_Allocations(t *testing.T) {
	if got := testing.AllocsPerRun(100, func() { redactMailbox("2.0.0 Ok: queued", "ann@example.com") }); got > 2 {
		t.Errorf("got %v allocations, want at most 2", got)
	}
}
