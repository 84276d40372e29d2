// Package phrase formats counts, lists, states and untrusted text for people to read.
package phrase

import (
	"fmt"
	"strings"
	"time"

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

// Strings converts values to strings. It returns nil if there are none.
func Strings[S ~string](values []S) (all []string) {
	for _, v := range values {
		all = append(all, string(v))
	}
	return all
}

// List joins values with commas. It returns "none" if there are none.
func List[S ~string](values []S) string {
	if len(values) == 0 {
		return "none"
	}
	return strings.Join(Strings(values), ", ")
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

// Duration formats d without zero minutes and seconds: "24h", "1h30m".
func Duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
