package policy_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestCheckData_Types(t *testing.T) {
	t.Parallel()
	p := loadOne(t, beforeData+`
  text: {type: string}
  amount: {type: number}
  gift: {type: boolean}
  items: {type: list}
  shop: {type: object}
  status: {one_of: [pending, "5"]}
  code: {secret: true}
`)
	type status string
	for _, tc := range []struct {
		name  string
		value any
		want  string
	}{
		{"text", "", ""},
		{"text", nil, ""},
		{"text", (*string)(nil), ""},
		{"text", true, "a string, not a boolean"},
		{"text", json.Number("48151"), "a string, not a number"},
		{"text", map[string]any{}, "a string, not an object"},
		{"amount", json.Number("5.25"), ""},
		{"amount", 5, ""},
		{"amount", new(5.25), ""},
		{"amount", "5", "a number, not a string"},
		{"gift", false, ""},
		{"gift", "true", "a boolean, not a string"},
		{"items", []any{}, ""},
		{"items", []string{"a"}, ""},
		{"items", "[]", "a list, not a string"},
		{"shop", map[string]any{"name": "Cafe"}, ""},
		{"shop", []any{}, "an object, not a list"},
		{"status", "pending", ""},
		{"status", status("pending"), ""},
		{"status", nil, ""},
		{"status", "Pending", "one of: pending, 5"},
		{"status", "", "one of: pending, 5"},
		{"status", json.Number("5"), "one of: pending, 5"},
		{"status", []any{"pending"}, "one of: pending, 5"},
		{"code", json.Number("481516"), ""},
	} {
		err := p.CheckData(map[string]any{tc.name: tc.value})
		if tc.want == "" {
			if err != nil {
				t.Errorf("%s = %#v: %v", tc.name, tc.value, err)
			}
			continue
		}
		got, ok := errors.AsType[*notifier.Error](err)
		if !ok || got.Code != notifier.CodeInvalid || got.Field != "data."+tc.name || got.Message != "message type t requires "+tc.want {
			t.Errorf("%s = %#v: got %v, want an invalid value that requires %s", tc.name, tc.value, err, tc.want)
		}
	}
}

func TestDataType_Invalid(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"data: {a: {type: int}}":                      `data.a.type: invalid value "int"; allowed: string, number`,
		"data: {a: {type: number, code: true}}":       "data.a.type: must be string",
		"data: {a: {type: list, trusted_html: true}}": "data.a.type: must be string",
		"data: {a: {type: number, one_of: [x]}}":      "data.a.type: must be string",
		"data: {a: {one_of: []}}":                     "data.a.one_of: must list at least one value",
		"data: {a: {one_of: [x, z, x]}}":              "data.a.one_of: lists a value twice",
		"data: {a: {one_of: ['', x], filled: true}}":  "data.a.one_of: lists a blank value",
		"data: {a: {one_of: [x], example: z}}":        "data.a.example: must be one of: x",
		"data: {a: {one_of: [x], example: [x]}}":      "data.a.example: must be one of: x",
		"data: {a: {type: number, example: five}}":    "data.a.example: must be a number, not a string",
		"data: {a: {type: string, example: 314159}}":  "data.a.example: must be a string, not a number",
		"attachments: {required: true}":               "attachments.required: requires max_bytes",
		"attachments: {required: true, max_bytes: 0}": "attachments.required: requires max_bytes",
	} {
		_, errs := loadWithDefaults("", "order: claim_first\nchannels: [email]\nexpires_after: 2h\n"+settings)
		if len(errs) != 1 || !strings.HasPrefix(errs[0].String(), "t.yaml:4: "+want) {
			t.Errorf("%s: got %v, want only %s", settings, errs, want)
		}
	}
}

func TestOneOf_FirstValueIsTheDefaultExample(t *testing.T) {
	t.Parallel()
	got := loadOne(t, beforeData+"  {a: {one_of: [x, z]}, b: {one_of: [x, z], example: z}}").Examples()
	if got["a"] != "x" || got["b"] != "z" {
		t.Errorf("got the examples %v, want x and z", got)
	}
}

func TestVersion_TypedVariables(t *testing.T) {
	t.Parallel()
	// The version that 0.21.0 computes for the first policy.
	const released = "sha256:d4f3845d6157d34ce3fd1b617ff029992a74d0e35017e80b16fc4c5c1004a9cb"
	seen := map[string]bool{}
	for i, variable := range []string{"{required: true}", "{required: true, type: string}", "{required: true, one_of: [x]}", "{required: true, one_of: [x, z]}"} {
		got := loadOne(t, beforeData+"  a: "+variable+"\nattachments: {max_bytes: 100}").Version
		if i == 0 && got != released {
			t.Errorf("got version %s without types, want %s", got, released)
		}
		if seen[got] {
			t.Errorf("%s has the version of another declaration", variable)
		}
		seen[got] = true
	}
}
