package halfemoji

import (
	"cmp"
	"encoding/json/jsontext"
	"testing"
	"unicode/utf8"
)

func TestRepairData(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, text string
		want       string // empty if the text must not change
	}{
		{"value", `{"data": {"a": "x\ud83d"}}`, `{"data": {"a": "x\ufffd"}}`},
		{"nested values", `{"data":{"a":["\uDE00",{"b":"\ud83d \ud83d"}]}}`, `{"data":{"a":["\ufffd",{"b":"\ufffd \ufffd"}]}}`},
		{"IDs around the data", `{"key":"\ud83d","data":{"to":"\ud83d"},"to":["\ud83d"]}`, `{"key":"\ud83d","data":{"to":"\ufffd"},"to":["\ud83d"]}`},
		{"later syntax error", `{"data":{"a":"\ud83d",}}`, `{"data":{"a":"\ufffd",}}`},
		{"Latin-1", `{"data":{"a":"Zo` + "\xeb" + `\ud83d"}}`, `{"data":{"a":"Zo` + "\xeb" + `\ufffd"}}`},
		// Stopping at a duplicate would require storing every name, which is expensive in a large body.
		{"after a duplicate name", `{"data":{"a":1,"a":"\ud83d"}}`, `{"data":{"a":1,"a":"\ufffd"}}`},
		{name: "whole emoji", text: `{"data":{"a":"\ud83d\ude00"}}`},
		{name: "Windows path", text: `{"data":{"a":"C:\\ud83d"}}`},
		{name: "variable name", text: `{"data":{"a\ud83d":{"b\ud83d":1}}}`},
		{name: "data below another field", text: `{"to":{"data":"\ud83d"}}`},
		{name: "data as a value", text: `{"type":"data","recipient":"\ud83d"}`},
		{name: "array", text: `["data","\ud83d"]`},
		{name: "truncated", text: `{"data":{"a":"\ud83d\ude0`},
	} {
		text := []byte(tc.text)
		if got, want := string(RepairData(text)), cmp.Or(tc.want, tc.text); got != want {
			t.Errorf("%s: got %s, want %s", tc.name, got, want)
		}
		if string(text) != tc.text {
			t.Errorf("%s: the argument was modified", tc.name)
		}
	}
}

// A repaired string passes a strict decoder, and has the value that a tolerant decoder reads from the original.
func FuzzRepairData(f *testing.F) {
	for _, seed := range []string{`\ud83d`, `\ud83d\ud83d\ude00`, `\ude00\ud83d`, `\\\ud83d\\ude00`, `\ud83d\u2026`, `\ud83d\`, `\ud8`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, escaped string) {
		const prefix = `{"data":`
		quoted := jsontext.Value(`"` + escaped + `"`)
		repaired := RepairData([]byte(prefix + string(quoted)))
		if !utf8.Valid(quoted) || !quoted.IsValid(jsontext.AllowInvalidUTF8(true)) {
			return
		}
		want, _ := jsontext.AppendUnquote(nil, quoted) // replaces lone surrogates, and also reports them
		got, err := jsontext.AppendUnquote(nil, repaired[len(prefix):])
		if err != nil || string(got) != string(want) {
			t.Errorf("%s: got %q and %v, want %q", quoted, got, err, want)
		}
	})
}
