package providertext

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/phrase"
)

// contentIndex holds a message's words in lowercase, each between spaces.
type contentIndex string

// minPartLen is the length from which a word also matches part of a longer one, as in a truncated quote.
const minPartLen = 4

var (
	// plainWord matches a word of prose or an acronym, with its punctuation.
	plainWord = lazyregexp.New(`^['"(]?(?:[\p{Lu}\p{Ll}]\p{Ll}{0,19}(?:'[st])?|[A-Z]{2,5})['").,:;!?]{0,3}$`)
	// identifier matches a word, a number or a whole message ID.
	identifier = lazyregexp.New(`[\pL\pN]+(?:[_.@-]+[\pL\pN]+)*(?:['’]t\b)?`)
	// negation matches the words whose removal would reverse an explanation.
	negation = lazyregexp.New(`(?i)^(?:no|not|non|none|nor|neither|never|nothing|cannot|unable|unless|without|` +
		`(?:is|are|was|were|do|does|did|has|have|had|ca|could|wo|would|should|must)n['’]t)$`)
	// requestPart matches the words with which an explanation names the part of the request that is wrong.
	requestPart = lazyregexp.New(`(?i)^(?:to|from|sender|email|address|number|subject|text|body|request|account|password|token)$`)
	// proseWord matches an unquoted word in lowercase.
	proseWord = lazyregexp.New(`^\p{Ll}+[.,:;]?$`)
)

// trimPunctuation removes the quotes, brackets and punctuation around a word.
func trimPunctuation(word string) string { return strings.Trim(word, "'\"`‘’“”()<>[].,:;!?") }

// isEssential reports whether an explanation keeps a word even if the message has it too.
func isEssential(word string) bool {
	word = trimPunctuation(word)
	return negation.MatchString(word) || requestPart.MatchString(word)
}

func indexContent(content notifier.Content) contentIndex {
	var text strings.Builder
	text.Grow(len(content))
	// Every email with secret data passes through here once it is sent, and encoding/json takes several times as long.
	dec := jsontext.NewDecoder(bytes.NewReader(content), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		token, err := dec.ReadToken()
		if err != nil {
			text.Write(content[dec.InputOffset():]) // empty, unless the content is not JSON
			return indexText(text.String())
		}
		text.WriteString(token.String())
		text.WriteByte('\n')
	}
}

func indexText(text string) contentIndex { return contentIndex(" " + foldWords(text) + " ") }

// foldWords lowercases text, and replaces everything but letters and digits with spaces.
func foldWords(text string) string {
	folded := make([]byte, 0, len(text))
	for _, r := range text {
		switch {
		case 'a' <= r && r <= 'z':
			folded = append(folded, byte(r))
		case isAlphanumeric(r):
			folded = utf8.AppendRune(folded, unicode.ToLower(r))
		default:
			folded = append(folded, ' ')
		}
	}
	return string(bytes.TrimSpace(folded))
}

// patternOf returns the substring by which an index matches word.
func patternOf(word string) string {
	word = foldWords(word)
	if len(word) < minPartLen {
		return " " + word + " "
	}
	return word
}

func (c contentIndex) contains(word string) bool { return strings.Contains(string(c), patternOf(word)) }

// count returns the number of matches of word. They can overlap, because neighbors share a space.
func (c contentIndex) count(word string) (n int) {
	pattern := patternOf(word)
	for rest := string(c); ; n++ {
		i := strings.Index(rest, pattern)
		if i < 0 {
			return n
		}
		rest = rest[i+1:]
	}
}

// matchSecrets returns a function that reports whether a word may be part of d's secret. The ledger stores only rendered
// content, so that is any word of it, unless the template's fixed text accounts for each of the word's occurrences.
func matchSecrets(d *notifier.Delivery) func(word string) bool {
	content := indexContent(d.Content)
	fixed := sync.OnceValue(func() contentIndex { return indexText(d.FixedText) })
	return func(word string) bool {
		n := content.count(word)
		return n > 0 && n != fixed().count(word)
	}
}

// removeWords removes the words of text that match.
func removeWords(text string, matches func(word string) bool) string {
	return identifier.ReplaceAllStringFunc(text, func(word string) string {
		if matches(word) && !isEssential(word) {
			return ellipsis
		}
		return word
	})
}

// keepOtherPlainWords is like removeWords, but also removes whatever could be the content in another encoding.
func keepOtherPlainWords(text string, matches func(word string) bool) string {
	words := strings.Fields(text)
	for i, word := range words {
		mayBeContent := !plainWord.MatchString(word) || matches(word)
		if mayBeContent && !isEssential(word) {
			words[i] = ellipsis
		}
	}
	return joinWords(words)
}

// RemoveQuotedContent removes the phrases, names and numbers of a message from a response. An ordinary word that merely
// occurs in both remains, because a long email contains most words of any explanation.
func RemoveQuotedContent(response string, content notifier.Content) string {
	code := phrase.StatusCode(response)
	words := strings.Fields(response[len(code):])
	c := indexContent(content)
	kept := slices.Clone(words)
	for i, word := range words {
		if c.mayBeQuoted(words, i) {
			kept[i] = removeWords(word, c.contains)
		}
	}
	if slices.Equal(kept, words) {
		return response
	}
	return strings.TrimSpace(code + " " + joinWords(kept))
}

// mayBeQuoted reports whether the ith word is anything but prose, or has the same neighbor in the content.
func (c contentIndex) mayBeQuoted(words []string, i int) bool {
	word := words[i]
	if i+1 < len(words) && c.contains(word+" "+words[i+1]) {
		return true
	}
	if i == 0 {
		return !proseWord.MatchString(strings.ToLower(word))
	}
	previous := words[i-1]
	return !proseWord.MatchString(word) || strings.HasSuffix(previous, ":") || c.contains(previous+" "+word)
}

// joinWords joins words, with one ellipsis for each run of removed ones.
func joinWords(words []string) string {
	words = slices.CompactFunc(words, func(a, b string) bool { return a == ellipsis && b == ellipsis })
	return strings.Join(words, " ")
}
