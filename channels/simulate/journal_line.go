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
	b = appendText(b, "channel", e.Channel)
	b = appendText(b, "account", e.Account)
	b = appendText(b, "address", e.Address)
	b = appendText(b, "delivery", e.Delivery)
	b = strconv.AppendInt(append(b, `,"fence":`...), e.Fence, 10)
	b = appendText(b, "effect_key", e.EffectKey)
	b = appendText(b, "collapse_id", e.CollapseID)
	b = appendText(b, "body_hash", e.BodyHash)
	if e.Title != "" {
		b = appendText(b, "title", e.Title)
	}
	if e.Unsubscribe != "" {
		b = appendText(b, "unsubscribe", e.Unsubscribe)
	}
	b = appendText(b, "answer", e.Answer)
	b = strconv.AppendBool(append(b, `,"took_effect":`...), e.TookEffect)
	b = strconv.AppendBool(append(b, `,"may_take_effect":`...), e.MayTakeEffect)
	return append(b, '}', '\n')
}

// appendText appends a comma and a JSON string field.
func appendText(b []byte, name, value string) []byte {
	b = append(append(append(b, ',', '"'), name...), '"', ':')
	for i := range len(value) {
		if c := value[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			text, _ := json.Marshal(value) // encoding a string cannot fail
			return append(b, text...)
		}
	}
	return append(append(append(b, '"'), value...), '"')
}
