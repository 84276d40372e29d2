package webhook

import (
	"bytes"
	"encoding/json"
	"reflect"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// successField is the field of a JSON response that reports success. The zero value accepts every response.
type successField struct {
	name  string
	value json.Token // a string, float64 or bool
}

// parseSuccessBody parses SuccessBody.
func (c Config) parseSuccessBody() (successField, *channels.FieldError) {
	if c.SuccessBody == "" {
		return successField{}, nil
	}
	var fields map[string]json.Token
	if json.Unmarshal([]byte(c.SuccessBody), &fields) == nil && len(fields) == 1 {
		for name, value := range fields {
			switch value.(type) {
			case string, float64, bool:
				return successField{name, value}, nil
			}
		}
	}
	return successField{}, channels.FieldErrorf("success_body", `must be a JSON object with one string, number or boolean field, such as '{"ok": true}'`)
}

// classify returns the outcome of a 2xx response. It stops reading at the field, because a response that quotes a long
// message can be truncated.
func (f successField) classify(body []byte) (notifier.Outcome, notifier.Reason) {
	if f.value == nil {
		return notifier.OutcomeSent, notifier.ReasonNone
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	start, _ := dec.Token()
	for start == json.Delim('{') && dec.More() {
		var value json.Token
		name, err := dec.Token()
		if err != nil || dec.Decode(&value) != nil {
			break
		}
		switch {
		case name != f.name:
		case value == f.value:
			return notifier.OutcomeSent, notifier.ReasonNone
		case reflect.TypeOf(value) == reflect.TypeOf(f.value): // "true" or null for true proves nothing
			return notifier.OutcomeRejected, notifier.ReasonRefused
		}
	}
	return notifier.OutcomeUnknown, notifier.ReasonProviderError
}
