package dashboard

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestReasons_Complete(t *testing.T) {
	t.Parallel()
	all := slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons(), notifier.AllAttemptReasons())
	for _, r := range all {
		if s := reasons[r]; s.meaning == "" || s.nextStep == "" {
			t.Errorf("%s: got %+v, want a meaning and a next step", r, s)
		}
	}
	for r := range reasons {
		if !slices.Contains(all, r) {
			t.Errorf("%s is not a reason", r)
		}
	}
}

func TestFormatting(t *testing.T) {
	t.Parallel()
	for in, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000"} {
		if got := formatCount(in); got != want {
			t.Errorf("formatCount(%d): got %q, want %q", in, got, want)
		}
	}
	for in, want := range map[string]string{
		"login/ann@example.com/1": "login/a***@example.com/1", "+15555550100": "***0100", "order-42/shipped": "order-42/shipped", "550 <somebody.long@example.com> is unknown": "550 <s***@example.com> is unknown",
	} {
		if got := maskAddresses(in); got != want {
			t.Errorf("maskAddresses(%q): got %q, want %q", in, got, want)
		}
	}
}

func TestMaskAddress(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"émile@example.com": "é***@example.com", "+1 (555) 555-0100": "***0100", "+1234": "…", "740f4707bebcf74f9b7c": "740f…9b7c",
		"https://user:secret@example.com/hooks/secret?key=secret": "https://example.com/***",
	} {
		if got := maskAddress(in); got != want {
			t.Errorf("maskAddress(%q): got %q, want %q", in, got, want)
		}
	}
}

func TestTimeToSend(t *testing.T) {
	t.Parallel()
	var f figures
	for d, n := range map[time.Duration]int64{10 * time.Millisecond: 50, 300 * time.Millisecond: 45, 2 * time.Hour: 5} {
		f.add(&ledger.Tally{Metric: tally.TimeToSend, Above: tally.BucketOf(d), Count: n})
	}
	for percent, want := range map[int64]string{50: "≤ 10 ms", 95: "≤ 1 s", 96: "> 1 h"} {
		if got := f.TimeToSend(percent); got != want {
			t.Errorf("p%d: got %q, want %q", percent, got, want)
		}
	}
}
