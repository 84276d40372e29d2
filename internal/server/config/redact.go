package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var (
	// secretWord matches text that can be part of a key or token.
	secretWord = lazyregexp.New(`[A-Za-z0-9+/=_-]{8,}`)
	// misplacedSecret matches the value in a type error, such as a string instead of a list, of a setting for credentials.
	misplacedSecret = lazyregexp.New(`^(\S*(?:secrets|\.(?:vars|headers|oauth|aws)|api_keys)\S*: )"(?:[^"\\]|\\.)*"\S* is not`)
)

// redactSecrets removes the values of references from a message. Errors often change a value before they quote it,
// for example by shortening it, so it also removes each word that shares eight characters with one. Runs of lowercase
// letters do not count, because the message's own words would match.
func redactSecrets(secrets []string, message string) string {
	const shared = 8
	for _, s := range secrets {
		quoted := strconv.Quote(s)
		message = strings.NewReplacer(s, "…", quoted[1:len(quoted)-1], "…").Replace(message)
	}
	message = secretWord.ReplaceAllStringFunc(message, func(word string) string {
		for i := range len(word) - shared + 1 {
			part := word[i : i+shared]
			isPart := func(s string) bool { return strings.Contains(s, part) || strings.Contains(strings.ToLower(s), part) }
			if strings.Trim(part, "abcdefghijklmnopqrstuvwxyz/_-=") != "" && slices.ContainsFunc(secrets, isPart) {
				return "…"
			}
		}
		return word
	})
	return misplacedSecret.ReplaceAllString(message, "${1}the value is not")
}
