package spelling

import (
	"net/mail"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// NamedMailbox parses an address with an optional display name, such as Shop
// <no-reply@example.com>. The name is everything before the last <, even if it has commas, quotes
// or brackets, so the caller must quote it in a header. A name that is already quoted is unquoted.
// The address is not validated.
func NamedMailbox(s string) (name, address string, ok bool) {
	s = Trim(s)
	parsed, err := mail.ParseAddress(s)
	at := strings.LastIndexByte(s, '<')
	if at < 0 || !strings.HasSuffix(s, ">") || err == nil && strings.Contains(s[:at], "=?") {
		if err != nil {
			return "", "", false
		}
		return parsed.Name, requoteLocalPart(parsed.Address), true // a bare address, a trailing comment or an encoded name
	}
	name = strings.TrimSpace(s[:at])
	if len(name) > 1 && name[0] == '"' && name[len(name)-1] == '"' {
		name = unescapeQuoted.Replace(name[1 : len(name)-1])
	}
	return name, s[at+1 : len(s)-1], true
}

// requoteLocalPart restores the quotes that net/mail removed from a local part, if it needs them.
func requoteLocalPart(address string) string {
	s := (&mail.Address{Address: address}).String()
	return s[1 : len(s)-1]
}

var (
	quotedString = lazyregexp.New(`^"(?:[ !#-\[\]-~]|\\[ -~])+"$`)
	quotedPair   = lazyregexp.New(`\\(.)`)
)

// UnquoteLocal returns the content of a quoted local part (RFC 5321 section 4.1.2). It
// reports false if local is not a valid, non-empty quoted string.
func UnquoteLocal(local string) (string, bool) {
	if !quotedString.MatchString(local) {
		return "", false
	}
	return quotedPair.ReplaceAllString(local[1:len(local)-1], "$1"), true
}

// minimalQuoting removes unnecessary quotes and escapes from a local part, so that all
// spellings of an address match the same suppression.
func minimalQuoting(local string) string {
	content, ok := UnquoteLocal(local)
	if !ok {
		return local
	}
	return strings.TrimSuffix(requoteLocalPart(content+"@"), "@")
}

// unescapeQuoted removes the escapes of a quoted string (RFC 5322 section 3.2.4).
var unescapeQuoted = strings.NewReplacer(`\"`, `"`, `\\`, `\`)

// mailboxSeparator matches the end of one mailbox in a list.
var mailboxSeparator = lazyregexp.New(`@[^<>]*>\s*[,;]`)

// SeveralMailboxes reports whether s is a list of mailboxes.
func SeveralMailboxes(s string) bool { return mailboxSeparator.MatchString(s) }
