// Package push parses the template fields shared by the APNs, FCM, Web Push and Expo
// channels.
package push

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/pushoptions"
	"github.com/notifier/notifier/internal/text/plainjson"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// Message is a rendered push notification.
type Message struct {
	Title, Body, Subtitle, Sound, Image, URL string
	// Badge is the number on the app icon. Nil leaves it unchanged.
	Badge *int
	// Data is the custom payload passed to the app.
	Data map[string]any
	// Options holds the validated provider options by template field, such as "android".
	Options map[string]map[string]any
}

// Read parses rendered template fields, ignoring null values. Its error is a
// *notifier.Error that identifies the field.
func Read(fields map[string]any) (*Message, error) {
	m := &Message{}
	for name, value := range fields {
		var ok bool
		switch dst := m.stringField(name); {
		case value == nil:
			continue
		case dst != nil:
			if *dst, ok = value.(string); !ok {
				return nil, adapter.TemplateError(name, fmt.Sprintf("must be a string, got %T", value), nil)
			}
		case name == "badge":
			if m.Badge, ok = parseBadgeCount(value); !ok {
				return nil, adapter.TemplateError(name, fmt.Sprintf("must be a non-negative 32-bit integer, got %v", value), nil)
			}
		case name == "data":
			if m.Data, ok = value.(map[string]any); !ok {
				return nil, adapter.TemplateError(name, fmt.Sprintf("must be a mapping, got %T", value), nil)
			}
		case pushoptions.All.Field(name) != nil:
			if err := m.readOptions(name, value); err != nil {
				return nil, err
			}
		default:
			return nil, adapter.TemplateError(name, "unknown push field: must be one of title, body, subtitle, sound, badge, image, url, data, apns, android, webpush, fcm_options", nil)
		}
	}
	return m, nil
}

func (m *Message) readOptions(group string, value any) error {
	checked, problem := pushoptions.All.Field(group).Check(value)
	if problem != nil {
		return adapter.TemplateError(strictyaml.Path(append([]any{group}, problem.Path...)...), problem.Message, nil)
	}
	if options, ok := checked.(map[string]any); ok {
		if m.Options == nil {
			m.Options = map[string]map[string]any{}
		}
		m.Options[group] = options
	}
	return nil
}

func (m *Message) stringField(name string) *string {
	switch name {
	case "title":
		return &m.Title
	case "body":
		return &m.Body
	case "subtitle":
		return &m.Subtitle
	case "sound":
		return &m.Sound
	case "image":
		return &m.Image
	case "url":
		return &m.URL
	default:
		return nil
	}
}

// parseBadgeCount parses the count shown on an app icon from a number or numeric string.
func parseBadgeCount(v any) (*int, bool) {
	s := strings.TrimSpace(fmt.Sprint(v))
	if f, ok := v.(float64); ok {
		s = strconv.FormatFloat(f, 'f', -1, 64)
	}
	n, err := strconv.Atoi(s)
	return &n, err == nil && n >= 0 && n <= math.MaxInt32
}

// Silent reports whether m has neither a title nor a body. names lists the template
// fields that only make sense in a visible notification, such as "image". Silent
// returns an error if a silent message sets any of them.
func (m *Message) Silent(fields map[string]any, names ...string) (bool, error) {
	if m.Title != "" || m.Body != "" {
		return false, nil
	}
	for _, name := range names {
		if fields[name] != nil {
			return true, adapter.TemplateError(name, "title and body are both empty: a visible notification needs at least one", nil)
		}
	}
	return true, nil
}

// Encode returns deterministic JSON with sorted map keys. It disables HTML
// escaping, which would expand each <, > and & to six bytes.
func Encode(v any) ([]byte, error) { return plainjson.Marshal(v) }

// EncodeWith is like Encode, but first adds options to the object at path within v.
func EncodeWith(v any, options map[string]any, path ...string) ([]byte, error) {
	if len(options) == 0 {
		return Encode(v)
	}
	p, err := pushoptions.NewPayload(v)
	if err != nil {
		return nil, err
	}
	p.Merge(options, path...)
	return Encode(p)
}
