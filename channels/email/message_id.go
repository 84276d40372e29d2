package email

import (
	"encoding/json"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/mailevent"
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

func isPostmark(receiptProvider, smtpHost string) bool {
	return receiptProvider == string(mailevent.Postmark) || strings.HasSuffix(strings.ToLower(smtpHost), ".postmarkapp.com")
}

// writePostmarkKeepID makes Postmark keep the Message-ID, unless the template sets that header itself.
func (w *writer) writePostmarkKeepID(templateHeaders map[string]string) {
	for name := range templateHeaders {
		if strings.EqualFold(name, postmarkKeepID) {
			return
		}
	}
	w.writeHeader(postmarkKeepID, "true")
}
