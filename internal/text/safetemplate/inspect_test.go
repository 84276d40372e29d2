package safetemplate

import (
	"fmt"
	"strings"
	"testing"
)

func TestInspect(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	data := object{"yes": true, "no": false, "none": []any{}, "user": object{"name": "Ann"}, "stock": object{"tea": object{"n": 1}},
		"items": []any{object{"name": "Tea", "price": 1}, object{"name": "Milk", "price": 2, "tags": []any{object{"id": 1}}}}}
	const items = `items[] has no field "nmae" (it has name, price, tags)`
	for text, want := range map[string]string{
		``:                         "",
		`{{.absent}}{{.absent.x}}`: "",
		`{{range .items}}{{.name}}{{money .price "EUR"}}{{range .tags}}{{.id}}{{end}}{{end}}`: "",
		"{{range .items}}\n{{.nmae}}{{end}}":                                                  "2: " + items,
		`{{range $i, $it := .items}}{{$i}}{{upper $it.nmae}}{{end}}`:                          "1: " + items,
		`{{range .items}}{{if .nmae}}text{{end}}{{end}}`:                                      "1: " + items,
		`{{range .items}}{{.nmae | default "x"}}{{end}}`:                                      "1: " + items,
		`{{range .items}}{{$.user.x}}{{end}}`:                                                 `1: user has no field "x" (it has name)`,
		`{{with .user}}{{.x}}{{end}}`:                                                         `1: user has no field "x" (it has name)`,
		`{{$u := .user}}{{($u).x}}`:                                                           `1: user has no field "x" (it has name)`,
		`{{range .stock}}{{.m}}{{end}}`:                                                       `1: stock[] has no field "m" (it has n)`,
		`{{if .no}}{{range .items}}{{.nmae}}{{end}}{{end}}`:                                   "1: " + items + "; 1: {{if .no}} is never true",
		`{{range .none}}{{.x}}{{end}}`:                                                        "1: {{range .none}} has no items",
		`{{with .absent}}{{.}}{{end}}`:                                                        "1: {{with .absent}} has no value",
		"{{if .yes}}a\n{{else}}{{.yes}}{{end}}":                                               "2: the {{else}} of {{if .yes}} is never reached",
		`{{if .no}}only text{{else}}{{.yes}}{{end}}`:                                          "",
		`{{with index .items 0}}{{.price}}{{end}}`:                                            "",
		`{{$v := .user}}{{range .items}}{{if $v.price}}x{{end}}{{$v = .}}{{end}}{{$v.price}}`: "",
	} {
		tmpl, err := Parse(text, HTML)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, g := range tmpl.Inspect(Locale{}, data) {
			got = append(got, fmt.Sprintf("%d: %s", g.Line, g.Message))
		}
		if got := strings.Join(got, "; "); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}
