package email

import (
	"encoding/json"

	"github.com/notifier/notifier"
)

// MessageID returns the Message-ID header that s sends for d, or "" if d has no valid content.
func (s *Sender) MessageID(d *notifier.Delivery) string {
	var c content
	from, err := s.from, json.Unmarshal(d.Content, &c)
	if err == nil && c.From != "" {
		from, err = parseMailbox(c.From)
	}
	if err != nil {
		return ""
	}
	return messageID(d.EffectKey, from.Address)
}

// postmarkKeepID is the header without which Postmark replaces the Message-ID.
const postmarkKeepID = "X-PM-KeepID"

// writePostmarkKeepID makes Postmark keep the Message-ID, unless the template sets that header itself.
func (w *writer) writePostmarkKeepID(c *content) {
	if c.header(postmarkKeepID) == "" {
		w.writeHeader(postmarkKeepID, "true")
	}
}
