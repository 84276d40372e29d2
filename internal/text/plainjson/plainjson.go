// Package plainjson encodes JSON without HTML escaping.
package plainjson

import (
	"bytes"
	"encoding/json"
)

// Marshal is like json.Marshal, but does not escape <, > and &. Each would take six bytes of a request's or message's size limit.
func Marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
