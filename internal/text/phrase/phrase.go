// Package phrase formats counts, states and untrusted text for command output.
package phrase

import (
	"fmt"
	"strings"

	"github.com/notifier/notifier"
)

// Count returns a number of things in words, such as "1 policy" or "3 policies".
// The thing is given in the singular.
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

// WithReason returns a state or an outcome with its reason in brackets, if it
// has one.
func WithReason(word string, r notifier.Reason) string {
	if r == notifier.ReasonNone {
		return word
	}
	return word + " (" + Printable(string(r)) + ")"
}
