package stats

import (
	"log/slog"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/spelling"
)

var (
	// addressPattern matches URLs, email addresses and device tokens.
	addressPattern = regexp.MustCompile(`[a-zA-Z][a-zA-Z0-9+.-]*://\S+|[^\s<>"'(),:;\[\]=]+(?:@|%40)[^\s<>"'(),:;\[\]]+|[A-Za-z0-9_:%=-]{32,}`)
	// phonePattern matches phone numbers, with or without separators.
	phonePattern = regexp.MustCompile(`(?:\+|%2[Bb])?\(?\d(?:[ ().\-/]{0,2}\d){6,}`)
)

// Redact makes a provider's response safe to log. It removes the recipient's address,
// which providers often quote, and anything else that looks like an address.
func Redact(response string, to notifier.Address) string {
	code := phrase.StatusCode(response) // it must not be mistaken for a phone number
	rest := redactAddress(response[len(code):], to)
	rest = addressPattern.ReplaceAllLiteralString(rest, "…")
	return code + phonePattern.ReplaceAllLiteralString(rest, "…")
}

// RedactResponse is like Redact for a response about d. It keeps only the status code if the text can quote content that
// must stay in the delivery's own timeline: d has secret data, or its receiver is chosen by the caller.
func RedactResponse(response string, d *notifier.Delivery) string {
	if d.Terms.Secret || d.Lane.Channel == notifier.ChannelWebhook || d.Lane.Channel == notifier.ChannelWebPush {
		return phrase.WithoutText(response)
	}
	return Redact(response, d.Address)
}

// RedactError returns an error's redacted text as a log value. A nil error is logged as nil.
func RedactError(err error, to notifier.Address) slog.Value {
	if err == nil {
		return slog.AnyValue(nil)
	}
	return slog.StringValue(Redact(err.Error(), to))
}

// redactAddress removes one address and its identifying parts. For example, an SMTP server
// may quote only the local part: "no mailbox here by the name of ann".
func redactAddress(text string, to notifier.Address) string {
	parts := []string{to.Value, to.Name}
	if u, err := url.Parse(to.Value); err == nil && u.Host != "" {
		parts = append(parts, u.Host, u.Hostname(), strings.Trim(u.RequestURI(), "/"))
	} else if at := strings.LastIndex(to.Value, "@"); at > 0 {
		parts = append(parts, to.Value[:at])
	}
	for _, part := range parts {
		text = redactWord(text, part)
	}
	return text
}

// redactWord removes whole-word matches of word, ignoring case.
func redactWord(text, word string) string {
	if word == "" {
		return text
	}
	redacted := replaceWord(text, word)
	if redacted == text {
		return text
	}
	// A replacement can turn an adjacent occurrence into a whole word, as in "+123+123".
	return redactWord(redacted, word)
}

func replaceWord(text, word string) string {
	var out strings.Builder
	copied := 0
	for i := range text {
		after, found := spelling.CutPrefixFold(text[i:], word)
		if !found || i < copied {
			continue
		}
		previous, _ := utf8.DecodeLastRuneInString(text[:i])
		next, _ := utf8.DecodeRuneInString(after)
		if isAlphanumeric(previous) || isAlphanumeric(next) {
			continue
		}
		out.WriteString(text[copied:i])
		out.WriteString("…")
		copied = len(text) - len(after)
	}
	return out.String() + text[copied:]
}

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }
