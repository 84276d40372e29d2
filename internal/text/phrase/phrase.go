// Package phrase formats counts, states and untrusted text for command output.
package phrase

import (
	"fmt"
	"strings"

	"github.com/notifier/notifier"
)

// Count formats n with a singular noun that it pluralizes as needed: "1 policy", "3 policies".
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	if stem, ok := strings.CutSuffix(what, "y"); ok && strings.TrimRight(stem, "aeiou") == stem {
		return fmt.Sprintf("%d %sies", n, stem)
	}
	if strings.HasSuffix(what, "s") {
		what += "e"
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// Printable replaces control characters so that untrusted text cannot inject
// terminal escape sequences.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r >= 0x7f && r < 0xa0 {
			return '·'
		}
		return r
	}, s)
}

// WithReason formats a state or an outcome, followed by its reason in parentheses if it has one.
func WithReason(word string, r notifier.Reason) string {
	if r == notifier.ReasonNone {
		return word
	}
	return word + " (" + Printable(string(r)) + ")"
}
