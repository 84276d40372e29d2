package request

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestMarkTableCells(t *testing.T) {
	t.Parallel()
	const condition = `{{if .v}}yes{{else}}no{{end}}`
	for _, tc := range []struct {
		typ, text      string
		form           safetemplate.Form
		template, want string
	}{
		{"number", "2.500", safetemplate.JSON, `{{.v}}`, `2500`},
		{"number", "0,00", safetemplate.JSON, `{{.v | default nil}}`, `0`},
		{"number", "-001,23456789012345678", safetemplate.JSON, `{{.v}}`, `-1.23456789012345678`},
		{"number", "1.234,50", safetemplate.Text, `{{.v}}`, `1.234,50`},
		{"number", "1.234,50", safetemplate.HTML, `<b>{{.v | default 0}} {{with .v}}{{.}}{{end}}</b>`, `<b>1.234,50 1.234,50</b>`},
		{"number", "1.234,50", safetemplate.Text, `{{money .v "USD"}} {{json .v}} {{printf "%v %.2f" .v .v}} {{gt .v 999}}`, `$1,234.50 1234.5 1234.5 1234.50 true`},
		{"number", "0,00", safetemplate.Text, condition + ` {{.v}} {{eq .v 0}} {{eq .v false}}`, `no 0,00 true false`},
		{"number", "9", safetemplate.Text, `{{eq .v .untyped}} {{eq .untyped .v}}`, `true true`},
		{"boolean", "FALSCH", safetemplate.JSON, `{{.v}}`, `false`},
		{"boolean", "1", safetemplate.JSON, `{{.v}}`, `true`},
		{"boolean", "FALSCH", safetemplate.Text, condition + ` {{.v}} {{eq .v false}} {{printf "%t" .v}}`, `no FALSCH true false`},
		{"string", "NO", safetemplate.Text, condition + ` {{eq .v false}} {{eq .v "NO"}}`, `yes false true`},
		{"string", "0", safetemplate.JSON, `{{.v}}`, `"0"`},
		{"string", "", safetemplate.Text, condition + ` {{.v | default "none"}}`, `no none`},
		{"string", "9", safetemplate.Text, `{{eq .v .untyped}}`, `false`},
		{"string", "{}", safetemplate.Text, condition + ` {{len .v}}`, `yes 2`},
		{"string", "01067", safetemplate.Text, `{{.v}} {{json .v}}`, `01067 "01067"`},
		{"string", "03.04.2026", safetemplate.Text, `{{date .v "long"}} {{gt .v "2026-04-01"}}`, `April 3, 2026 true`},
		{"string", "2.500", safetemplate.Text, `{{money .v "USD"}} {{gt .v 9}}`, `$2,500.00 true`},
		{"list", `{a,"b c"}`, safetemplate.JSON, `{{.v}}`, `["a","b c"]`},
		{"list", `[1.5, true, null, "2"]`, safetemplate.JSON, `{{.v}}`, `[1.5,true,null,"2"]`},
		{"list", `[1, 2]`, safetemplate.JSON, `{{slice .v 1}}`, `[2]`},
		{"list", `{}`, safetemplate.JSON, `{{.v}}`, `[]`},
		{"list", `{}`, safetemplate.Text, condition + ` {{.v | default "none"}}`, `no none`},
		{"list", `{NO,SE}`, safetemplate.Text, `{{.v}} {{range .v}}{{if .}}<{{.}}>{{end}}{{end}} {{join "+" .v}} {{len .v}}`, `{NO,SE} <NO><SE> NO+SE 2`},
		{"list", `[2.500, 0]`, safetemplate.Text, `{{range .v}}{{if .}}{{.}} {{money . "USD"}}{{end}}{{end}}`, `2.500 $2.50`},
		{"", "NO", safetemplate.Text, condition, `no`},
		{"", "2.500", safetemplate.JSON, `{{.v}}`, `"2.500"`},
		{"", "{a,b}", safetemplate.JSON, `{{slice .v 1}}`, `["b"]`},
	} {
		declaration := "{}"
		if tc.typ != "" {
			declaration = "{type: " + tc.typ + "}"
		}
		p := loadClaimFirst(t, "channels: [sms]\ndata: {untyped: {}, v: "+declaration+"}")
		req := &notifier.Request{Data: map[string]any{"v": tc.text, "untyped": "9,00"}, Cells: []string{"v", "untyped"}, CellLocale: "de-DE"}
		template, err := safetemplate.Parse(tc.template, tc.form)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := template.Render(markTableCells(p, req, req.Data)); err != nil || got != tc.want {
			t.Errorf("%s with the %s %q: got %q, %v; want %q", tc.template, tc.typ, tc.text, got, err, tc.want)
		}
		if req.Data["v"] != tc.text {
			t.Errorf("the %s %q: the text for the fingerprint changed to %v", tc.typ, tc.text, req.Data["v"])
		}
	}
}

func TestMessage_CollapseIDReadsTypedCells(t *testing.T) {
	t.Parallel()
	p := loadClaimFirst(t, `channels: [{channel: apns, template: news, collapse: "{{if .n}}paid{{else}}due{{end}}-{{.n}}"}]`+"\ndata: {n: {type: boolean}}")
	req := &notifier.Request{Data: map[string]any{"n": "FALSCH"}, Cells: []string{"n"}}
	if got, err := newTestRules(t).Message(p, &p.Channels[0], req); err != nil || got.CollapseID != "due-FALSCH" {
		t.Errorf("got the collapse ID %q, %v; want due-FALSCH", got.CollapseID, err)
	}
}
