package strictjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
)

// Base64 reads a string in standard base64, or a null. Line breaks and padding are optional.
func (d *Decoder) Base64(into *[]byte) error {
	if d.Null() {
		return nil
	}
	raw, err := d.Raw()
	if err != nil {
		return err
	}
	if raw[0] != '"' {
		return d.Invalid("must be a base64 string")
	}
	text := raw[1 : len(raw)-1]
	if bytes.IndexByte(text, '\\') >= 0 {
		if text, err = jsontext.AppendUnquote(nil, raw); err != nil {
			return d.syntaxError(err)
		}
	}
	if *into, err = base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(text, "=\r\n")); err != nil {
		return d.Invalid("must be standard base64, without a data: prefix: %v", err)
	}
	return nil
}
