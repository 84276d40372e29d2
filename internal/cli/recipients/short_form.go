package recipients

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// expandShortAddresses converts a string, or the strings in a list, to a list of address objects. It returns other
// values unchanged, for the server to validate.
func expandShortAddresses(ch notifier.Channel, addresses any) any {
	row, known := channeltable.Rows[ch]
	if !known || !row.Address.HasShortForm() {
		return addresses
	}
	if value, ok := addresses.(string); ok {
		addresses = []any{value}
	}
	list, _ := addresses.([]any)
	for i, address := range list {
		if value, ok := address.(string); ok {
			list[i] = map[string]any{row.Address.Value: value}
		}
	}
	return addresses
}

// replaceAddresses returns item with another value of "to". The other values keep their spelling.
func replaceAddresses(item jsontext.Value, to map[string]any) (_ json.RawMessage, err error) {
	var fields map[string]jsontext.Value
	if err := jsonv2.Unmarshal(item, &fields); err != nil {
		return nil, err
	}
	if fields["to"], err = json.Marshal(to); err != nil {
		return nil, err
	}
	return jsonv2.Marshal(fields, jsonv2.Deterministic(true))
}
