package simulate

import (
	"encoding/json"
	"strconv"
	"time"
)

// appendLine appends e as a line of JSON. It matches json.Marshal but uses less CPU, which matters when benchmarks
// share a machine with the simulator.
func (e *Entry) appendLine(b []byte) []byte {
	b = append(b, `{"time":"`...)
	b = append(e.Time.AppendFormat(b, time.RFC3339Nano), '"')
	b = appendJSONField(b, "channel", e.Channel)
	b = appendJSONField(b, "account", e.Account)
	b = appendJSONField(b, "address", e.Address)
	b = appendJSONField(b, "delivery", e.Delivery)
	b = strconv.AppendInt(append(b, `,"fence":`...), e.Fence, 10)
	if e.Type != "" {
		b = appendJSONField(b, "type", e.Type)
	}
	b = appendJSONField(b, "effect_key", e.EffectKey)
	b = appendJSONField(b, "collapse_id", e.CollapseID)
	b = appendJSONField(b, "body_hash", e.BodyHash)
	if e.Title != "" {
		b = appendJSONField(b, "title", e.Title)
	}
	if e.Unsubscribe != "" {
		b = appendJSONField(b, "unsubscribe", e.Unsubscribe)
	}
	b = appendJSONField(b, "answer", e.Answer)
	b = strconv.AppendBool(append(b, `,"took_effect":`...), e.TookEffect)
	b = strconv.AppendBool(append(b, `,"may_take_effect":`...), e.MayTakeEffect)
	return append(b, '}', '\n')
}

// appendJSONField appends a comma and a JSON string field.
func appendJSONField(b []byte, name, value string) []byte {
	b = append(append(append(b, ',', '"'), name...), '"', ':')
	for i := range len(value) {
		if c := value[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			text, _ := json.Marshal(value) // encoding a string cannot fail
			return append(b, text...)
		}
	}
	return append(append(append(b, '"'), value...), '"')
}
