package policy_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

const invoiceData = `
  lines:
    items:
      fields:
        amount: {required: true, type: number}
        name: {filled: true}
        unit: {one_of: [kg, h]}
        tags: {items: {type: string}}
  shop: {fields: {city: {}}}
  free: {type: object}
`

func TestCheckData_Shapes(t *testing.T) {
	t.Parallel()
	p := loadOne(t, beforeData+invoiceData)
	const line = `{"amount": 1, "name": "Tea"}`
	for _, tc := range []struct {
		data  string
		code  notifier.Code
		field string
	}{
		{data: `{}`},
		{data: `{"lines": null, "shop": null}`},
		{data: `{"lines": [], "shop": {}, "free": {"any": 1}}`},
		{data: `{"lines": [` + line + `, {"amount": 0, "name": "Tea", "unit": null, "tags": ["a"]}]}`},
		{`{"lines": {}}`, notifier.CodeInvalid, "data.lines"},
		{`{"lines": ["Tea"]}`, notifier.CodeInvalid, "data.lines[0]"},
		{`{"lines": [null]}`, notifier.CodeDataMissing, "data.lines[0]"},
		{`{"lines": [` + line + `, ` + line + `, {"name": "Tea"}]}`, notifier.CodeDataMissing, "data.lines[2].amount"},
		{`{"lines": [{"amount": "1", "name": "Tea"}]}`, notifier.CodeInvalid, "data.lines[0].amount"},
		{`{"lines": [{"amount": 1, "name": " "}]}`, notifier.CodeDataMissing, "data.lines[0].name"},
		{`{"lines": [{"amount": 1, "name": "Tea", "unit": "l"}]}`, notifier.CodeInvalid, "data.lines[0].unit"},
		{`{"lines": [{"amount": 1, "name": "Tea", "tags": ["a", 2]}]}`, notifier.CodeInvalid, "data.lines[0].tags[1]"},
		{`{"shop": {"town": "Lyon"}}`, notifier.CodeUnknownField, "data.shop.town"},
		{`{"shop": []}`, notifier.CodeInvalid, "data.shop"},
	} {
		var data map[string]any
		if err := json.Unmarshal([]byte(tc.data), &data); err != nil {
			t.Fatal(err)
		}
		var got notifier.Error
		err := p.CheckData(data)
		if e, ok := errors.AsType[*notifier.Error](err); ok {
			got = *e
		}
		if got.Code != tc.code || got.Field != tc.field {
			t.Errorf("%s: got %v at %q, want %q at %q", tc.data, err, got.Field, tc.code, tc.field)
		}
	}
}

func TestCheckData_ShapesOfGoValues(t *testing.T) {
	t.Parallel()
	p := loadOne(t, beforeData+invoiceData)
	type line struct {
		Amount float64 `json:"amount"`
		Name   string  `json:"name"`
	}
	if err := p.CheckData(map[string]any{"lines": []line{{1, "Tea"}}, "shop": map[string]string{"city": "Lyon"}}); err != nil {
		t.Error(err)
	}
	if err := p.CheckData(map[string]any{"lines": []line{{Amount: 1}}}); err == nil {
		t.Error("a line without a name was accepted")
	}
}

func TestLoad_InvalidShapes(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]string{
		`{type: string, fields: {a: {}}}`:                   "fields",
		`{type: object, items: {}}`:                         "items",
		`{fields: {a: {}}, items: {}}`:                      "items",
		`{fields: {}}`:                                      "fields",
		`{fields: {a: {secret: true}}}`:                     "secret",
		`{items: {code: true}}`:                             "code",
		`{items: {type: text}}`:                             "text",
		`{fields: {a: {type: number, example: one}}}`:       "example",
		`{items: {fields: {a: {}}}, example: [{b: other}]}`: "example",
	} {
		_, problems := policy.Load(fstest.MapFS{"policies/t.yaml": {Data: []byte(beforeData + "\n  v: " + variable + "\n")}}, "policies")
		if got := fmt.Sprint(problems); !strings.Contains(got, want) || !strings.Contains(got, "t.yaml:") {
			t.Errorf("%s: got %s, want a problem with %s and its line", variable, got, want)
		}
	}
}

func TestVersion_FollowsShapes(t *testing.T) {
	t.Parallel()
	version := func(data string) string { return loadOne(t, beforeData+data).Version }
	if version(invoiceData) == version(strings.Replace(invoiceData, "required: true, ", "", 1)) {
		t.Error("a nested rule does not change the version")
	}
	if version(invoiceData) != version(strings.Replace(invoiceData, "city: {}", "city: {example: Lyon}", 1)) {
		t.Error("a nested example changes the version")
	}
}
