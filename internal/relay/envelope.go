package relay

import (
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier/internal/text/textfile"
)

// maxEnvelopes is the deepest nesting: a CloudEvent, Debezium's schema wrapper and Debezium's additional fields.
const maxEnvelopes = 3

// unwrapMessage parses a record's body and removes any Debezium or CloudEvents envelopes.
func unwrapMessage(body []byte) (object, error) {
	body = textfile.Unmarked(body)
	for depth := range maxEnvelopes + 1 {
		// Debezium encodes a JSON column as a string by default.
		var text string
		if jsontext.Value(body).Kind() == jsontext.KindString && json.Unmarshal(body, &text) == nil {
			body = []byte(text)
		}
		o, err := parseObject(body)
		if err != nil && depth > 0 {
			return nil, fmt.Errorf("inside the envelope: %w", err)
		}
		switch {
		case err != nil, o["recipient"] != nil, o["to"] != nil:
			return o, err
		case o["specversion"] != nil && o["data_base64"] != nil:
			if body = nil; json.Unmarshal(o["data_base64"], &body) != nil {
				return nil, errors.New("the CloudEvents envelope's data_base64 must be a base64 string")
			}
		case o["specversion"] != nil:
			body = o["data"]
		case o["payload"] != nil:
			body = o["payload"]
		case o["op"] != nil && o["source"] != nil:
			return nil, errors.New("the record is a Debezium change event envelope, not a message: use Debezium's outbox event router")
		default:
			return o, nil
		}
	}
	return nil, fmt.Errorf("the record has more than %d nested envelopes", maxEnvelopes)
}
