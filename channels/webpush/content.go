package webpush

import (
	"bytes"
	"encoding/json"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/push"
	"github.com/notifier/notifier/internal/provider/pushoptions"
)

const (
	// maxBodyBytes is the body size that every push service must accept (RFC 8030
	// section 7.2, RFC 8291 section 4).
	maxBodyBytes = 4096
	// overhead is the size added by encryption: the header (RFC 8188 section 2.1), the
	// authentication tag and the padding delimiter.
	overhead     = 16 + 4 + 1 + publicKeyBytes + 16 + 1
	maxPlaintext = maxBodyBytes - overhead
)

// These JSON fragments add two fields to the stored payload: "id", for detecting
// duplicates, and "tag", the collapse ID.
const (
	beforeID  = `,"id":"`
	beforeTag = `","tag":"`
	afterTag  = `"}`
	uuidBytes = 36
	// idsBytes is the number of bytes by which the stored JSON payload grows when the "id"
	// and "tag" fields are added.
	idsBytes = len(beforeID) + uuidBytes + len(beforeTag) + adapter.TopicBytes + len(afterTag) - 1
)

// Prepare builds the JSON object for the service worker from title, body,
// subtitle, badge, image, url and data. The badge is sent as app_badge, because
// badge means an image in the Notifications API. Sound is omitted, because
// browsers play their own. The size limit applies to the plaintext, including the
// id and tag that each attempt adds.
func (Kind) Prepare(fields map[string]any) (notifier.Content, error) {
	m, err := push.Read(fields)
	if err != nil {
		return nil, err
	}
	if err := checkMessage(m, fields); err != nil {
		return nil, err
	}
	content, err := push.EncodeWith(message{m.Badge, m.Body, m.Data, m.Image, m.Subtitle, m.Title, m.URL}, m.Options[pushoptions.WebPush])
	if err != nil {
		return nil, adapter.TemplateError("data", "cannot encode the payload as JSON", err)
	}
	if size := len(content) + idsBytes; size > maxPlaintext {
		return nil, adapter.TooLarge(notifier.ChannelWebPush, "webpush message", size, maxPlaintext)
	}
	return content, nil
}

// Advice returns a warning if fields has neither a title nor a body, and "" otherwise.
// Browsers require every push to show a notification, and may revoke the permission of
// a site that sends silent pushes.
// https://developer.apple.com/documentation/usernotifications/sending-web-push-notifications-in-web-apps-and-browsers
func (Kind) Advice(fields map[string]any) string {
	if fields["title"] != nil || fields["body"] != nil {
		return ""
	}
	return "the push has no visible content, so Safari revokes the site's permission and other browsers show a default notification: add a title or a body"
}

// buildPlaintext returns the JSON to encrypt: the stored content plus a deduplication ID
// ("id") and a collapse ID ("tag"). The result is the same in every attempt. It
// returns false if the content is invalid or too large.
func buildPlaintext(d *notifier.Delivery) ([]byte, bool) {
	open, ok := bytes.CutSuffix(d.Content, []byte("}"))
	if !ok || len(open) < 2 || open[0] != '{' || !json.Valid(d.Content) {
		return nil, false
	}
	b := make([]byte, 0, len(d.Content)+idsBytes)
	b = append(append(append(b, open...), beforeID...), notifier.UUID(d.EffectKey)...)
	b = append(append(append(b, beforeTag...), adapter.WebPushTopic(d)...), afterTag...)
	return b, len(b) <= maxPlaintext
}

// isVisible reports whether stored content has a title or a body.
func isVisible(content notifier.Content) bool {
	var m struct{ Title, Body string }
	return json.Unmarshal(content, &m) == nil && (m.Title != "" || m.Body != "")
}

// message is the service worker's payload, with keys in alphabetical order.
type message struct {
	AppBadge *int           `json:"app_badge,omitempty"`
	Body     string         `json:"body,omitempty"`
	Data     map[string]any `json:"data,omitempty"`
	Image    string         `json:"image,omitempty"`
	Subtitle string         `json:"subtitle,omitempty"`
	Title    string         `json:"title,omitempty"`
	URL      string         `json:"url,omitempty"`
}

// checkMessage rejects an empty push. It also rejects a push that is meant to be displayed,
// such as one with an image, but has no title or body.
func checkMessage(m *push.Message, fields map[string]any) error {
	silent, err := m.Silent(fields, "title", "body", "subtitle", "image", pushoptions.WebPush)
	if err == nil && silent && m.Badge == nil && len(m.Data) == 0 {
		err = adapter.TemplateError("body", "the push notification is empty: set title, body, badge or data", nil)
	}
	return err
}
