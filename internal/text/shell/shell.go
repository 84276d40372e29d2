// Package shell formats arguments for commands that the user can paste into a POSIX shell.
package shell

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/phrase"
)

// expansions holds the characters that start an expansion, even in double quotes.
const expansions = "$`!"

var plainWord = lazyregexp.New(`^[\w@%+=:,./-]+$`)

// Words joins arguments, and quotes those that need it.
func Words(args ...string) string {
	words := slices.Clone(args)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = singleQuote(word)
		}
	}
	return strings.Join(words, " ")
}

// Quote always quotes an argument. It uses double quotes, unless a shell would expand a name such as $email in them.
func Quote(arg string) string {
	if strings.ContainsAny(arg, expansions) {
		return singleQuote(arg)
	}
	return strconv.Quote(arg)
}

// IsLiteral reports whether r can be written in double quotes without an escape.
func IsLiteral(r rune) bool {
	return unicode.IsPrint(r) && !strings.ContainsRune(expansions+`"\`, r)
}

func singleQuote(arg string) string {
	return "'" + strings.ReplaceAll(phrase.Printable(arg), "'", `'\''`) + "'"
}
