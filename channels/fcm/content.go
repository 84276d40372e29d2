package fcm

import (
	"maps"
	"net/url"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/push"
	"github.com/notifier/notifier/internal/provider/pushoptions"
)

// maxPayloadBytes is the limit for a message to a device.
// https://firebase.google.com/docs/cloud-messaging/customize-messages/set-message-type
const maxPayloadBytes = 4096

// idField is the data key that apps can use to detect duplicates. Its value is the
// same in every attempt.
const idField = "notifier_id"

// payload is the part of an FCM message that comes from the template. It is stored
// when the notification is accepted. Each attempt adds the device token, the
// deduplication IDs and the expiry.
// https://firebase.google.com/docs/reference/fcm/rest/v1/projects.messages
type payload struct {
	Notification *notification     `json:"notification,omitempty"`
	Data         map[string]string `json:"data,omitempty"`
	Android      *android          `json:"android,omitempty"`
	APNs         *apple            `json:"apns,omitempty"`
	WebPush      *browser          `json:"webpush,omitempty"`
	// options holds the provider options that encode adds.
	options map[string]map[string]any
}

type notification struct {
	Title string `json:"title,omitempty"`
	Body  string `json:"body,omitempty"`
	Image string `json:"image,omitempty"`
}

type android struct {
	Notification androidNotification `json:"notification"`
}

type androidNotification struct {
	Sound string `json:"sound,omitempty"`
	// Count is the badge number. If it is zero, Android counts notifications itself.
	Count int    `json:"notification_count,omitempty"`
	Tag   string `json:"tag,omitempty"`
}

type apple struct {
	Payload struct {
		APS aps `json:"aps"`
	} `json:"payload"`
}

type aps struct {
	Alert            *alert `json:"alert,omitempty"`
	Badge            *int   `json:"badge,omitempty"`
	ContentAvailable int    `json:"content-available,omitempty"`
	MutableContent   int    `json:"mutable-content,omitempty"`
	Sound            string `json:"sound,omitempty"`
}

// alert is the text shown on Apple devices. It is needed because FCM's cross-platform
// notification has no subtitle. It replaces that notification's text, so it must
// repeat the title and body.
type alert struct {
	Title    string `json:"title,omitempty"`
	Subtitle string `json:"subtitle"`
	Body     string `json:"body,omitempty"`
}

type browser struct {
	Options struct {
		Link string `json:"link"`
	} `json:"fcm_options"`
}

// Prepare builds the FCM message from title, body, subtitle, sound, badge, image,
// url and data. FCM data values must be strings, so other values are JSON-encoded.
// The url is sent as data.url and, if it uses https, as the click target in
// browsers.
//
// Without a title or body, the message goes silently to the app. Its badge is then
// sent as data.badge, and Apple devices also show it on the icon.
func (Kind) Prepare(fields map[string]any) (notifier.Content, error) {
	m, err := push.Read(fields)
	if err != nil {
		return nil, err
	}
	if err := checkMessage(m, fields); err != nil {
		return nil, err
	}
	p, err := newPayload(m)
	if err != nil {
		return nil, err
	}
	size, err := p.encodedSize()
	if err != nil {
		return nil, adapter.TemplateError("data", "cannot encode the payload as JSON", err)
	}
	if size > maxPayloadBytes {
		return nil, adapter.TooLarge(notifier.ChannelFCM, "fcm payload", size, maxPayloadBytes)
	}
	return p.encode()
}

// encodedSize returns the JSON size of p after an attempt adds the deduplication ID
// and the longest possible collapse ID. It counts the whole JSON to be safe, because
// Google does not document which parts count toward its size limit.
func (p *payload) encodedSize() (int, error) {
	whole := *p
	whole.Data = map[string]string{idField: notifier.UUID("")}
	maps.Copy(whole.Data, p.Data)
	if p.Notification != nil {
		a := android{}
		if p.Android != nil {
			a = *p.Android
		}
		a.Notification.Tag = strings.Repeat("0", maxTagBytes)
		whole.Android = &a
	}
	b, err := whole.encode()
	return len(b), err
}

// checkMessage rejects an empty push and an invalid image URL. It also rejects a push that is
// meant to be displayed, such as one with an image, but has no title or body.
func checkMessage(m *push.Message, fields map[string]any) error {
	if u, err := url.ParseRequestURI(m.Image); m.Image != "" && (err != nil || u.Host == "") {
		return adapter.TemplateError("image", "must be an absolute URL such as https://example.com/image.png", nil)
	}
	silent, err := m.Silent(fields, "title", "body", "subtitle", "image", "sound", pushoptions.APNs, pushoptions.Android, pushoptions.WebPush)
	if err == nil && silent && m.Badge == nil && len(m.Data) == 0 {
		err = adapter.TemplateError("body", "the push notification is empty: set title, body, badge or data", nil)
	}
	return err
}

func newPayload(m *push.Message) (*payload, error) {
	data, err := stringData(m)
	if err != nil {
		return nil, err
	}
	p := &payload{Data: data, options: m.Options}
	a := aps{Badge: m.Badge, Sound: m.Sound}
	if m.Title == "" && m.Body == "" {
		a.ContentAvailable = 1
		if _, own := data["badge"]; m.Badge != nil && !own {
			data["badge"] = strconv.Itoa(*m.Badge)
		}
	} else {
		p.Notification = &notification{Title: m.Title, Body: m.Body, Image: m.Image}
	}
	if m.Subtitle != "" {
		a.Alert = &alert{m.Title, m.Subtitle, m.Body}
	}
	if m.Image != "" {
		a.MutableContent = 1 // lets the app's service extension download the image
	}
	if a != (aps{}) {
		p.APNs = &apple{}
		p.APNs.Payload.APS = a
	}
	if n := (androidNotification{Sound: m.Sound}); p.Notification != nil && (m.Sound != "" || m.Badge != nil && *m.Badge > 0) {
		if m.Badge != nil {
			n.Count = *m.Badge
		}
		p.Android = &android{n}
	}
	if strings.HasPrefix(m.URL, "https://") { // FCM accepts only https links
		p.WebPush = &browser{}
		p.WebPush.Options.Link = m.URL
	}
	return p, nil
}

// stringData converts the data and URL of m to FCM's string map.
func stringData(m *push.Message) (map[string]string, error) {
	all := make(map[string]string, len(m.Data)+1)
	if m.URL != "" {
		all["url"] = m.URL
	}
	for key, value := range m.Data {
		field := "data." + key
		switch {
		case value == nil:
			continue
		case key == "url" && m.URL != "":
			return nil, adapter.TemplateError(field, "conflicts with the url field, which is sent as data.url: remove one of them", nil)
		case key == "" || isReservedKey(key):
			return nil, adapter.TemplateError(field, "is an empty or reserved key: the reserved keys are from, message_type, collapse_key, google*, gcm* and "+idField, nil)
		}
		text, ok := value.(string)
		if !ok {
			b, err := push.Encode(value)
			if err != nil {
				return nil, adapter.TemplateError(field, "cannot be encoded as JSON", err)
			}
			text = string(b)
		}
		all[key] = text
	}
	return all, nil
}

// isReservedKey reports whether FCM or this package reserves the data key.
// https://firebase.google.com/docs/reference/fcm/rest/v1/ErrorCode
func isReservedKey(key string) bool {
	switch key {
	case "from", "message_type", "collapse_key", idField:
		return true
	}
	return strings.HasPrefix(key, "google") || strings.HasPrefix(key, "gcm")
}
