package safetemplate_test

import (
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// A value's encoding is chosen from the whole template when it is parsed. Choosing it from the output at render time
// would break released templates, because they depend on text in branches that are not printed.
func TestRender_UnprintedBranchKeepsEncoding(t *testing.T) {
	t.Parallel()
	checkLinks(t, safetemplate.Text, []linkCase{
		{"{{if .site}}{{.site}}{{else}}https://t.example{{end}}/files/{{.v}}", "Invoice #2.pdf", "https://s.example/files/Invoice%20%232.pdf"},
		{"{{.site}}{{if .n}}&{{else}}?{{end}}email={{.v}}", "ann+news@example.com", "https://s.example&email=ann%2Bnews%40example.com"},
	})
}

// A link that starts in one iteration does not continue into the next, although no space separates them in the output.
func TestRender_LoopJoinsLinks(t *testing.T) {
	t.Parallel()
	checkLinks(t, safetemplate.Text, []linkCase{
		{"{{range .list}}{{.}}?w=200,{{end}}", "https://s.example/a.png", "https://s.example/a.png?w=200,https://s.example/a.png?w=200,"},
		{"{{range .list}}[{{.}}](https://s.example/{{.}}?a=1){{end}}", "p/a b", "[p/a b](https://s.example/p/a%20b?a=1)[p/a b](https://s.example/p/a%20b?a=1)"},
		{"https://s.example/?{{range .list}}n={{.}}&{{end}}", "Red hat", "https://s.example/?n=Red%20hat&n=Red%20hat&"},
	})
}

func TestRender_ValueCompletesHost(t *testing.T) {
	t.Parallel()
	checkLinks(t, safetemplate.Text, []linkCase{
		{"https://app.shop.{{.v}}/a", "co.uk", "https://app.shop.co.uk/a"},
		{"https://www.acme{{.v}}/a", ".co.uk", "https://www.acme.co.uk/a"},
		{"https://api.staging{{.v}}", ".shop.example", "https://api.staging.shop.example"},
		{"https://api.shop{{.v}}.example/a", "-dev", "https://api.shop-dev.example/a"},
		{"http://db.node{{.v}}", "2", "http://db.node2"},
		{"https://api{{.v}}.shop.example/a", "-dev", "https://api-dev.shop.example/a"},
		{"https://{{.v}}:{{.n}}@s.example/a", "ann.lee", "https://ann.lee:7@s.example/a"},
		{"https://{{.v}}{{.n}}.tar.gz", "cdn.example/files/", "https://cdn.example/files/7.tar.gz"},
		{"https://shop.exampleをご覧の{{.v}}様", "Ann", "https://shop.exampleをご覧のAnn様"},
	})
}
