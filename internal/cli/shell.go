package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/phrase"
)

var plainShellWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellWords formats arguments for a command that the user can paste into a POSIX shell.
func shellWords(args ...string) string {
	words := slices.Clone(args)
	for i, word := range words {
		if !plainShellWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(phrase.Printable(word), "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
