package request

import (
	"encoding/json"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"
)

// appendCanonical appends v as canonical JSON (RFC 8785), except that integers keep all
// their digits. Stored fingerprints depend on these exact bytes.
func appendCanonical(b []byte, v any) ([]byte, error) {
	encoded, err := json.Marshal(v)
	value := jsontext.Value(encoded)
	if err == nil {
		err = value.Canonicalize(jsontext.CanonicalizeRawInts(false))
	}
	if err != nil {
		return nil, fmt.Errorf("the value is not JSON: %w", err)
	}
	return append(b, value...), nil
}
