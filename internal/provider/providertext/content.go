package providertext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
)

// contentIndex holds a message's words in lowercase, each between spaces. The ledger stores only rendered content, so
// any of them may be the secret.
type contentIndex string

// minPartLen is the length from which a word also matches part of a longer one, as in a truncated quote.
const minPartLen = 4

var (
	// plainWord matches a word of prose or an acronym, with its punctuation.
	plainWord = regexp.MustCompile(`^['"(]?(?:[\p{Lu}\p{Ll}]\p{Ll}{0,19}(?:'[st])?|[A-Z]{2,5})['").,:;!?]{0,3}$`)
	// identifier matches a word, a number or a whole message ID.
	identifier = regexp.MustCompile(`[\pL\pN]+(?:[_.@-]+[\pL\pN]+)*`)
)

func indexContent(content notifier.Content) contentIndex {
	var text strings.Builder
	dec := json.NewDecoder(bytes.NewReader(content))
	dec.UseNumber()
	for {
		token, err := dec.Token()
		if err != nil {
			text.Write(content[dec.InputOffset():]) // empty, unless the content is not JSON
			return contentIndex(" " + foldWords(text.String()) + " ")
		}
		fmt.Fprintln(&text, token)
	}
}

// foldWords lowercases text, and replaces everything but letters and digits with spaces.
func foldWords(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if isAlphanumeric(r) {
			return unicode.ToLower(r)
		}
		return ' '
	}, text))
}

func (c contentIndex) contains(word string) bool {
	word = foldWords(word)
	if len(word) < minPartLen {
		word = " " + word + " "
	}
	return strings.Contains(string(c), word)
}

// removeWords removes the words of text that occur in the content.
func (c contentIndex) removeWords(text string) string {
	return identifier.ReplaceAllStringFunc(text, func(word string) string {
		if c.contains(word) {
			return ellipsis
		}
		return word
	})
}

// keepOtherPlainWords is like removeWords, but also removes whatever could be the content in another encoding.
func (c contentIndex) keepOtherPlainWords(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		if !plainWord.MatchString(word) || c.contains(word) {
			words[i] = ellipsis
		}
	}
	words = slices.CompactFunc(words, func(a, b string) bool { return a == ellipsis && b == ellipsis })
	return strings.Join(words, " ")
}
