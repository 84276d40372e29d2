package email

import (
	"cmp"
	"slices"
	"strings"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// These placeholders stand for the delivery ID in id_header and for the idempotency key in key_header.
const (
	idPlaceholder  = "{id}"
	keyPlaceholder = "{key}"
)

// customHeader is a configured header that is added to every email of an account.
type customHeader struct {
	name string
	// text is the header value. Its {id} or {key} is replaced for each email.
	text string
}

// parseHeader parses "Name" or "Name: value", where value contains the placeholder. It
// returns the zero header if s is empty.
func parseHeader(field, s, place string) (h customHeader, wrong *channels.FieldError) {
	if s == "" {
		return h, nil
	}
	name, text, has := strings.Cut(s, ":")
	h = customHeader{name: strings.TrimSpace(name), text: strings.TrimSpace(text)}
	if !has {
		h.text = place
	}
	switch {
	case !channeltable.HeaderName.MatchString(h.name):
		return h, channels.FieldErrorf(field, "invalid header %q: use a name such as X-Mail-Id, or a name and value such as \"X-Mail-Id: mail-%s\"", s, place)
	case slices.Contains(channeltable.ReservedHeaders, strings.ToLower(h.name)):
		return h, channels.FieldErrorf(field, "header %s is reserved; use another name, such as X-Mail-Id", h.name)
	case strings.Count(h.text, place) != 1:
		return h, channels.FieldErrorf(field, "the value of %s must contain %s exactly once", h.name, place)
	case len(h.text) > maxLink || !isASCII(h.text) || describeInvalidHeaderText(h.text) != "" || strings.Contains(h.text, "  "):
		return h, channels.FieldErrorf(field, "the value of %s must be one line of at most %d ASCII characters, without consecutive spaces", h.name, maxLink)
	}
	return h, nil
}

func (c Config) parseCustomHeaders() (id, key customHeader, wrong []*channels.FieldError) {
	id, badID := parseHeader("id_header", cmp.Or(c.IDHeader, c.webhookConfig().IDHeader()), idPlaceholder)
	key, badKey := parseHeader("key_header", c.KeyHeader, keyPlaceholder)
	for _, bad := range []*channels.FieldError{badID, badKey} {
		if bad != nil {
			wrong = append(wrong, bad)
		}
	}
	if len(wrong) == 0 && id.name != "" && strings.EqualFold(id.name, key.name) {
		wrong = append(wrong, channels.FieldErrorf("key_header", "%s is already used by id_header; use a different name", key.name))
	}
	return id, key, wrong
}

// writeCustomHeader writes h with its placeholder replaced by value, if h is configured.
func (w *writer) writeCustomHeader(h customHeader, place, value string) {
	if h.name != "" {
		w.writeHeader(h.name, strings.Replace(h.text, place, value, 1))
	}
}
