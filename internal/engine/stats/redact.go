package stats

import (
	"log/slog"
	"net/url"
	"regexp"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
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
	if word == "" || text == "" {
		return text
	}
	pattern := regexp.MustCompile(`(?i)(^|[^\pL\pN])` + regexp.QuoteMeta(word) + `($|[^\pL\pN])`)
	// Adjacent occurrences share a separator, so one pass finds only every other one.
	for range 2 {
		text = pattern.ReplaceAllString(text, "${1}…${2}")
	}
	return text
}
