// Package smtpreply interprets the text of SMTP replies, whether they arrive in a session or are quoted in a bounce.
package smtpreply

import (
	"regexp"
	"strings"
	"sync"
)

// The second number of an enhanced status code is its subject (RFC 3463).
const (
	subjectAddress = 1
	subjectMailbox = 2
	subjectContent = 6
	subjectPolicy  = 7
)

var (
	addressOrURL = regexp.MustCompile(`<[^>]*>|\S*@\S*|https?://\S+`)
	// innerDot matches a dot within a host name or number, which does not end a sentence.
	innerDot = regexp.MustCompile(`\.\b`)
)

// Normalize prepares the text of a reply for keyword matching. It lowercases the text, and removes email addresses and
// URLs, so that an address like quota@example.com cannot cause a false match.
func Normalize(text string) string {
	text = strings.ReplaceAll(addressOrURL.ReplaceAllString(text, ""), "\n", " ")
	return strings.ToLower(innerDot.ReplaceAllString(text, "-"))
}

// Phrases is a regular expression that is compiled at its first use. This package's expressions would otherwise slow
// down the start of every command.
type Phrases struct{ compiled func() *regexp.Regexp }

// AnyOf returns the Phrases that match any of the patterns.
func AnyOf(patterns ...string) Phrases {
	return Phrases{sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(strings.Join(patterns, "|")) })}
}

// MatchString reports whether text contains one of the phrases.
func (p Phrases) MatchString(text string) bool { return p.compiled().MatchString(text) }

// ReportsConnectionLimit reports whether normalized text is about too many connections.
func ReportsConnectionLimit(text string) bool { return connectionLimitText.MatchString(text) }

// reportsFullStorage reports whether normalized text is about a full mailbox or disk.
func reportsFullStorage(text string) bool { return fullMailboxText.MatchString(text) }

// ReportsFullMailbox reports whether normalized text is about full storage, and mentions a mailbox or its owner.
func ReportsFullMailbox(text string) bool {
	return reportsFullStorage(text) && mailboxText.MatchString(text)
}
