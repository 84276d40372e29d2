package strictjson

import (
	"encoding/json/jsontext"
	"fmt"

	"github.com/notifier/notifier"
)

// NewEnvelope returns a decoder for a body whose items succeed or fail independently. It
// tolerates duplicate names and invalid UTF-8, so read each value with Raw or RawItems and
// decode it strictly afterwards. The caller rejects duplicates among the top-level names.
func NewEnvelope(src []byte) *Decoder {
	d := newDecoder(src, func(text []byte) []byte { return text }) // each item is repaired when it is decoded
	d.dec.Reset(&d.in, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return d
}

// Raw returns the next value undecoded, as a slice of the document.
func (d *Decoder) Raw() ([]byte, error) {
	value, err := d.dec.ReadValue()
	if err != nil {
		return nil, d.syntaxError(err)
	}
	end := int(d.dec.InputOffset())
	return d.text[end-len(value) : end : end], nil
}

// RawItems reads an array of at most limit items without decoding them.
func (d *Decoder) RawItems(limit int) (items [][]byte, err error) {
	field := d.currentPath()
	err = d.Items(func() error {
		item, err := d.Raw()
		if err == nil && len(items) == limit {
			return &notifier.Error{Code: notifier.CodeRequestTooLarge, Field: field,
				Message: fmt.Sprintf("must not have more than %d items", limit), Details: map[string]any{"limit": limit}}
		}
		items = append(items, item)
		return err
	})
	return items, err
}
