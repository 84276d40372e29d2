package strictjson

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// A JSON object in a string field has the same numbers, limits and error paths as one in a body.
func TestObjectAt(t *testing.T) {
	t.Parallel()
	got, err := ObjectAt("data", ` {"order": 90071992547409931, "price": 10.50, "lines": [{"n": 1}], "none": null} `)
	want := map[string]any{"order": int64(90071992547409931), "price": json.Number("10.50"), "lines": []any{map[string]any{"n": int64(1)}}, "none": nil}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("got %v; object (-want +got):\n%s", err, diff)
	}
	if got, err := ObjectAt("data", "null"); got != nil || err != nil {
		t.Errorf("null: got %v, %v, want none", got, err)
	}
	deep := func(n int) string { return strings.Repeat(`{"a":`, n) + "1" + strings.Repeat("}", n) }
	if _, err := ObjectAt("data", deep(31)); err != nil {
		t.Errorf("31 levels below the request: got %v, want none", err)
	}
	for text, field := range map[string]string{
		"": "data", "x": "data", "[]": "data", `"{}"`: "data", "{": "data", "{} {}": "data", "null null": "data", `{}, "type": "other"`: "data",
		`{"a": 1, "a": 2}`: "data.a", `{"a": {"b": [1, 1e999]}}`: "data.a.b[1]", `{"a": "` + "\xff" + `"}`: "data.a",
		deep(32): "data" + strings.Repeat(".a", 31),
	} {
		_, err := ObjectAt("data", text)
		var e *notifier.Error
		if !errors.As(err, &e) || e.Code != notifier.CodeInvalid || e.Field != field || strings.Contains(e.Message, "body") {
			t.Errorf("%s: got %v, want invalid at %s", text, err, field)
		}
	}
}
