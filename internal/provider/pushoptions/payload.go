package pushoptions

import (
	"bytes"
	"encoding/json"
)

// Payload is a JSON object to which a channel adds options.
type Payload map[string]any

// NewPayload converts a channel's payload struct to a Payload.
func NewPayload(v any) (Payload, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var p Payload
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	err = d.Decode(&p)
	return p, err
}

// Object returns the object at path, creating it if necessary.
func (p Payload) Object(path ...string) Payload {
	for _, name := range path {
		child, ok := p[name].(map[string]any)
		if !ok {
			child = map[string]any{}
			p[name] = child
		}
		p = child
	}
	return p
}

// replaces maps each localization key to the text that it replaces.
var replaces = map[string]string{
	"title-loc-key": "title", "subtitle-loc-key": "subtitle", "loc-key": "body",
	"title_loc_key": "title", "body_loc_key": "body",
}

// Merge adds options to the object at path. It removes any text that a localization
// key replaces, because a device may otherwise prefer the text.
func (p Payload) Merge(options map[string]any, path ...string) {
	for name, v := range options {
		target := p.Object(path...)
		if nested, ok := v.(map[string]any); ok {
			target.Merge(nested, name)
			continue
		}
		target[name] = v
		if text, ok := replaces[name]; ok {
			delete(target, text)
		}
	}
}
