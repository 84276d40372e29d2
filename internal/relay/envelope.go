package relay

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/halfemoji"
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
		o, err := parseLayer(body)
		if err != nil && depth > 0 {
			return nil, fmt.Errorf("inside the envelope: %w", err)
		}
		switch {
		case err != nil, !o.isEnvelope():
			return o, err
		case o["specversion"] != nil && o["data_base64"] != nil:
			if body = nil; json.Unmarshal(o["data_base64"], &body) != nil {
				return nil, errors.New("the CloudEvents envelope's data_base64 must be a base64 string")
			}
		case o["specversion"] != nil:
			body = o["data"]
		case o["payload"] != nil:
			body = o["payload"]
		default:
			return nil, errors.New("the record is a Debezium change event envelope, not a message: use Debezium's outbox event router")
		}
	}
	return nil, fmt.Errorf("the record has more than %d nested envelopes", maxEnvelopes)
}

// parseLayer parses an envelope or a message. Only a message is repaired, because a CloudEvent's "data" field also
// contains the recipient and the addresses.
func parseLayer(body []byte) (object, error) {
	if !halfemoji.Contains(body) {
		return parseObject(body)
	}
	// In valid UTF-8, the option allows only lone surrogates. The undecoded values keep them.
	o, err := parseObject(body, jsontext.AllowInvalidUTF8(utf8.Valid(body)))
	if err != nil || o.isEnvelope() {
		return o, err
	}
	return parseObject(halfemoji.RepairData(body))
}

func (o object) isEnvelope() bool {
	if o["recipient"] != nil || o["to"] != nil {
		return false
	}
	isChangeEvent := o["op"] != nil && o["source"] != nil
	return o["specversion"] != nil || o["payload"] != nil || isChangeEvent
}
