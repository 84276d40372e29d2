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
