package request

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/policy"
)

// Example is a sample request for a message type, built from the examples in its policy.
type Example struct {
	// Request has a placeholder address for each of the policy's channels, and no idempotency key. Pass it to
	// Rules.Message for a preview.
	Request *notifier.Request
	// Missing lists the required variables without an example, sorted. Their value in the request is their name in
	// upper case, or a value of their type. A template may reject it.
	Missing []string
}

// NewExample returns the sample request for p's type.
func NewExample(p *policy.Policy) Example {
	req := &notifier.Request{Type: p.Type, Recipient: "u_42", To: map[notifier.Channel][]notifier.Address{}, Data: p.Examples()}
	for _, ch := range channelNames(p) {
		req.To[ch] = []notifier.Address{channeltable.Rows[ch].Example}
	}
	if p.RequireEntity {
		req.Entity = "example-1"
		req.Version = 1
	}
	if p.Attachments.Required && len(req.To[notifier.ChannelEmail]) > 0 {
		req.Attachments = []notifier.Attachment{{Filename: "example.txt", ContentType: "text/plain", Content: []byte("Example")}}
	}
	e := Example{Request: req}
	for name, d := range p.Data {
		if d.Required && req.Data[name] == nil {
			req.Data[name] = p.Shape(name).Placeholder(name)
			e.Missing = append(e.Missing, name)
		}
	}
	slices.Sort(e.Missing)
	return e
}

// JSON returns the request as an indented body for POST /v1/notifications.
func (e Example) JSON() ([]byte, error) {
	body := struct {
		Type        string                                `json:"type"`
		Recipient   string                                `json:"recipient"`
		Locale      string                                `json:"locale,omitempty"`
		To          map[notifier.Channel][]map[string]any `json:"to"`
		Data        map[string]any                        `json:"data,omitempty"`
		Entity      string                                `json:"entity,omitempty"`
		Version     int64                                 `json:"version,omitempty"`
		Attachments []notifier.Attachment                 `json:"attachments,omitempty"`
	}{
		Type: e.Request.Type, Recipient: e.Request.Recipient, To: map[notifier.Channel][]map[string]any{}, Data: e.Request.Data,
		Locale: e.Request.Locale, Entity: e.Request.Entity, Version: e.Request.Version, Attachments: e.Request.Attachments,
	}
	for ch, addresses := range e.Request.To {
		for _, a := range addresses {
			object := map[string]any{channeltable.Rows[ch].Address.Value: a.Value}
			if a.Keys.Auth != "" {
				object[string(channeltable.FieldKeys)] = map[string]string{"p256dh": a.Keys.P256dh, "auth": a.Keys.Auth}
			}
			body.To[ch] = append(body.To[ch], object)
		}
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(body); err != nil {
		return nil, fmt.Errorf("encode the example request of %s: %w", body.Type, err)
	}
	return bytes.TrimSpace(b.Bytes()), nil
}
