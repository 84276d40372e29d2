package cli

import (
	"strings"
	"testing"
)

func TestCheck_RendersTypedVariables(t *testing.T) {
	t.Parallel()
	const (
		status = "status: {required: true, one_of: [pending, refunded]}"
		shop   = ", shop: {required: true, type: object, example: {name: Cafe}}"
		refund = `Paid{{if eq .status "refunded"}} `
	)
	for name, tc := range map[string]struct {
		data, text string
		code       int
		// want is the start of the output.
		want string
	}{
		"branch for each value":      {status + shop, refund + "{{.shop.name}}{{else}}!{{end}}", 0, "ok: "},
		"typo in one value's branch": {status + shop, refund + "{{.shop.nmae}}{{end}}", 3, `templates/a/sms.yaml:1: in the examples of a, shop has no field "nmae"`},
		"optional data in one value's branch": {status + ", note: {example: Hi}", refund + "{{.note}}{{end}}", 3,
			`templates/a/sms.yaml:1: rendering fails when status is "refunded" in a request of a: text: .note is not set`},
		"typo beside a typed variable without an example": {"n: {required: true, type: number}" + shop, "{{.n}} {{if .shop.nmae}}!{{end}}", 0,
			"templates/a/sms.yaml:1: warning: in the examples of a"},

		"first value extends a host": {"to: {required: true, one_of: [.other.test, /b]}", "https://shop.example.com{{.to}}", 3,
			`templates/a/sms.yaml:1: rendering fails when to is ".other.test"`},
		"later value extends a host beside a placeholder": {"to: {required: true, one_of: [/a, b]}, id: {required: true}", "https://shop.example.com{{.to}}/{{.id}}", 3,
			`templates/a/sms.yaml:1: rendering fails when to is "b"`},
		"values are paths": {"to: {required: true, one_of: [/a, /b]}", "https://shop.example.com{{.to}}", 0, "ok: "},
		"example extends a host in one value's branch": {status + ", path: {required: true, example: b}", refund + "https://shop.example.com{{.path}}{{end}}", 0,
			"templates/a/sms.yaml:1: warning: rendering fails"},
	} {
		out, code := runCheck(t, map[string]string{
			"policies/a.yaml":      "order: claim_first\nchannels: [sms]\ndata: {" + tc.data + "}",
			"templates/a/sms.yaml": "text: '" + tc.text + "'",
		})
		if code != tc.code || !strings.HasPrefix(out, tc.want) {
			t.Errorf("%s: got exit code %d and\n%swant %d and %s", name, code, out, tc.code, tc.want)
		}
	}
}
