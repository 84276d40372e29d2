package spelling

import (
	"strings"
	"unicode/utf8"
)

// CutPrefixFold is like strings.CutPrefix, but ignores case as strings.EqualFold does.
func CutPrefixFold(s, prefix string) (after string, found bool) {
	after = s
	for prefix != "" {
		// The cases of a letter can differ in length.
		_, got := utf8.DecodeRuneInString(after)
		_, want := utf8.DecodeRuneInString(prefix)
		if !strings.EqualFold(after[:got], prefix[:want]) {
			return s, false
		}
		after = after[got:]
		prefix = prefix[want:]
	}
	return after, true
}
