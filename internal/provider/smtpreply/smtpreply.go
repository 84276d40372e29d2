// Package smtpreply interprets the text of SMTP replies, whether they arrive in a session or are quoted in a bounce.
package smtpreply

import (
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// The second number of an enhanced status code is its subject (RFC 3463).
const (
	subjectAddress = 1
	subjectMailbox = 2
	subjectContent = 6
	subjectPolicy  = 7
)

var (
	addressOrURL = lazyregexp.New(`<[^>]*>|\S*@\S*|https?://\S+`)
	// innerDot matches a dot within a host name or number, which does not end a sentence.
	innerDot = lazyregexp.New(`\.\b`)
)

// Normalize prepares the text of a reply for keyword matching. It lowercases the text, and removes email addresses and
// URLs, so that an address like quota@example.com cannot cause a false match.
func Normalize(text string) string {
	text = strings.ReplaceAll(addressOrURL.ReplaceAllString(text, ""), "\n", " ")
	return strings.ToLower(innerDot.ReplaceAllString(text, "-"))
}

// AnyOf returns a regular expression that matches any of the patterns.
func AnyOf(patterns ...string) *lazyregexp.Regexp {
	return lazyregexp.New(strings.Join(patterns, "|"))
}

// ReportsConnectionLimit reports whether normalized text is about too many connections.
func ReportsConnectionLimit(text string) bool { return connectionLimitText.MatchString(text) }

// reportsFullStorage reports whether normalized text is about a full mailbox or disk.
func reportsFullStorage(text string) bool { return fullMailboxText.MatchString(text) }

// ReportsFullMailbox reports whether normalized text is about full storage, and mentions a mailbox or its owner.
func ReportsFullMailbox(text string) bool {
	return reportsFullStorage(text) && mailboxText.MatchString(text)
}
