package dashboard

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestSayings_EveryReason(t *testing.T) {
	t.Parallel()
	all := slices.Concat(notifier.WaitReasons[:], notifier.EndReasons[:], notifier.AttemptReasons[:])
	for _, r := range all {
		if s := sayings[r]; s.why == "" || s.do == "" {
			t.Errorf("%s: got %+v, want why, and what to do", r, s)
		}
	}
	for r := range sayings {
		if !slices.Contains(all, r) {
			t.Errorf("%s is no reason", r)
		}
	}
}

// Every degraded component in the runbook has an explanation.
func TestPartSayings_EveryWord(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/on-call.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "\n### Degraded components\n")
	table, _, _ := strings.Cut(after, "\n### ")
	words := regexp.MustCompile("(?m)^\\| `([a-z_]+:?)").FindAllStringSubmatch(table, -1)
	if len(words) != len(partSayings) {
		t.Errorf("got %d words in the manual and %d here", len(words), len(partSayings))
	}
	for _, w := range words {
		if p := partSayings[w[1]]; p.says == "" || p.do == "" {
			t.Errorf("%s: got %+v, want what it means, and what to do", w[1], p)
		}
	}
}

func TestWords(t *testing.T) {
	t.Parallel()
	for in, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000"} {
		if got := formatCount(in); got != want {
			t.Errorf("number(%d): got %q, want %q", in, got, want)
		}
	}
	for in, want := range map[string]string{
		"login/ann@example.com/1": "login/a…m/1", "+15555550100": "+…0", "order-42/shipped": "order-42/shipped", "550 <somebody.long@example.com> is unknown": "550 <some….com> is unknown",
	} {
		if got := maskAddresses(in); got != want {
			t.Errorf("hidden(%q): got %q, want %q", in, got, want)
		}
	}
}
