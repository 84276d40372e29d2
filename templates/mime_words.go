package templates

import (
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/spelling"
)

const (
	mimeWordStart = "=?"
	// maskedWordStart starts no MIME word. U+FFFF is reserved for a program's internal use.
	maskedWordStart = "=\uffff?"
)

var (
	// mimeWord matches an encoded word of RFC 2047, or only its start. It captures the part before the encoded text.
	mimeWord     = lazyregexp.New(`(=\?[^?\s]+\?[BbQq]\?)[^?\s]*\?=|=\?`)
	escapeQuoted = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
)

// quoteMIMEWords quotes the display name of a valid mailbox that l has rendered, if a value put a MIME word in it. The
// word would otherwise be decoded, and show a name that the application never saw. The template's own words still are.
// Stored content has no field for this, because nodes of every release leave a quoted name undecoded.
func (l *leaf) quoteMIMEWords(mailbox string) string {
	if !strings.Contains(mailbox, mimeWordStart) {
		return mailbox
	}
	masked := mimeWord.ReplaceAllStringFunc(mailbox, func(word string) string {
		if l.writesMIMEWord(word) {
			return word
		}
		return strings.ReplaceAll(word, mimeWordStart, maskedWordStart)
	})
	name, address, _ := spelling.NamedMailbox(masked)
	if !strings.Contains(name, maskedWordStart) {
		return mailbox
	}
	quoted := `"` + escapeQuoted.Replace(name) + `" <` + address + ">"
	return strings.ReplaceAll(quoted, maskedWordStart, mimeWordStart)
}

// writesMIMEWord reports whether the template has word, or has its start before an action, as in =?utf-8?B?{{.name}}?=.
func (l *leaf) writesMIMEWord(word string) bool {
	start := mimeWord.FindStringSubmatch(word)[1]
	return start != "" && (strings.Contains(l.text, word) || strings.Contains(l.text, start+"{{"))
}
