package safetemplate_test

import (
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// linkCase renders a template with value as .v. The variable .no is absent.
type linkCase struct{ template, value, want string }

func checkLinks(t *testing.T, form safetemplate.Form, cases []linkCase) {
	t.Helper()
	for _, c := range cases {
		template, err := safetemplate.Parse(c.template, form)
		if err != nil {
			t.Fatalf("%s: %v", c.template, err)
		}
		got, err := template.Render(map[string]any{"v": c.value, "list": []any{c.value, c.value}, "n": "7", "site": "https://s.example"})
		if err != nil || got != c.want {
			t.Errorf("%s with %q\n got %s %v\nwant %s", c.template, c.value, got, err, c.want)
		}
	}
}

func TestRender_PathAfterHost(t *testing.T) {
	t.Parallel()
	checkLinks(t, safetemplate.Text, []linkCase{
		{"https://s.example{{.v}}", "/a b?c=d#e", "https://s.example/a%20b?c=d#e"},
		{"https://s.example{{.v}}", "/50%/a%20b", "https://s.example/50%25/a%20b"},
		{"(https://s.example:{{.n}}{{.v}}). Thanks", "/a", "(https://s.example:7/a). Thanks"},
		{"<https://s.example{{.v}}|Open>", "/a|>", "<https://s.example/a%7C%3E|Open>"},
		{"https://s.example{{.v}}{{if .n}}?ref={{.n}}{{end}}", "/a", "https://s.example/a?ref=7"},
		{"https://s.example{{with .v}}{{.}}{{end}}/edit", "/a", "https://s.example/a/edit"},
		{"{{if .no}}https://t.example/?n=1{{else}}https://s.example{{.v}}{{end}}", "/a", "https://s.example/a"},

		// The value is not a path, the host may continue, or the link is itself a parameter.
		{"https://eu{{.v}}.example", "/", "https://eu%2F.example"},
		{"https://eu{{.v}}.{{.n}}", "/", "https://eu%2F.7"},
		{"https://eu{{.v}}{{if .n}}.s.example{{end}}", "/", "https://eu%2F.s.example"},
		{"https://eu{{.v}}{{if .no}}/{{else}}.s.example{{end}}", "/", "https://eu%2F.s.example"},
		{"https://{{range .list}}a{{.}}{{end}}/", "/", "https://a%2Fa%2F/"},
		{"https://ann:{{.v}}@s.example", "/a", "https://ann:%2Fa@s.example"},
		{"myapp://open{{.v}}", "/a", "myapp://open%2Fa"},
		{"{{.site}}?to=https://t.example{{.v}}", "/a&b", "https://s.example?to=https://t.example%2Fa%26b"},
		{"{{if .no}}https://t.example/a{{else}}https://s.example{{.v}}{{end}}", "/a#1.png", "https://s.example/a%231.png"},
	})
	checkLinks(t, safetemplate.HTML, []linkCase{
		{`<a href="https://s.example{{.v}}">`, `/a?b=c&d="`, `<a href="https://s.example/a?b=c&amp;d=%22">`},
	})
}

func TestRender_SubdomainInBlock(t *testing.T) {
	t.Parallel()
	const team = "https://{{if .v}}{{.v}}{{else}}www{{end}}.s.example/"
	checkLinks(t, safetemplate.Text, []linkCase{
		{team, "other.test/", "https://other.test%2F.s.example/"},
		{team, `other.test\`, "https://other.test%5C.s.example/"},
		{team, "other.test\u00a0", "https://other.test%C2%A0.s.example/"},
		{"https://{{with .v}}{{.}}{{end}}.shop.zip", "other.test/", "https://other.test%2F.shop.zip"},
		{"https://{{.v}}{{if .no}}/a{{end}}.s.example", "other.test/", "https://other.test%2F.s.example"},
		{"https://{{.v}}{{.n}}-eu.s.example", "other.test#", "https://other.test%237-eu.s.example"},
		{"{{if .no}}https://s.example/{{else}}https://eu-{{.v}}.s.example{{end}}", "other.test/", "https://eu-other.test%2F.s.example"},
		{"https://{{.v}}{{if .n}}.eu{{end}}.acme.shop/", "other.test/", "https://other.test%2F.eu.acme.shop/"},
		{"https://{{.v}}{{.n}}.s.example{{if .n}}/a{{end}}", "other.test/", "https://other.test%2F7.s.example/a"},
		{"https://{{.v}}{{if .no}}-staging{{end}}.shop.com", "other.test/", "https://other.test%2F.shop.com"},
		{"https://{{.v}}{{if .no}}-staging{{end}}.acme.shop:8443", "other.test/", "https://other.test%2F.acme.shop:8443"},

		// The value cannot end the host, or no domain follows it.
		{team, "bücher", "https://bücher.s.example/"},
		{team, "ann:pw@eu", "https://ann:pw@eu.s.example/"},
		{"https://{{with .v}}{{.}}{{end}}. Thanks", "h.example:8443", "https://h.example:8443. Thanks"},
		{"https://{{with .v}}{{.}}{{end}}:8443/a", "[::1]", "https://[::1]:8443/a"},
		{"https://{{with .v}}{{.}}{{end}}.zip", "cdn.example/7", "https://cdn.example/7.zip"},
		{"https://{{with .v}}{{.}}{{end}}.thumb.png", "cdn.example/7", "https://cdn.example/7.thumb.png"},
		{"https://{{.v}}{{.n}}.thumb.{{.n}}", "cdn.example/", "https://cdn.example/7.thumb.7"},
		{"https://{{.v}}{{.n}}.tar.xz", "cdn.example/", "https://cdn.example/7.tar.xz"},
		{"https://{{.v}}{{.n}}.en.docx", "cdn.example/", "https://cdn.example/7.en.docx"},
		{"https://{{.v}}{{.n}}-1.2.zip", "cdn.example/", "https://cdn.example/7-1.2.zip"},
		{"https://{{.v}}{{.n}}.en.vtt", "cdn.example/", "https://cdn.example/7.en.vtt"},
		{"https://{{.v}}{{.n}}.{{.n}}.zip", "cdn.example/", "https://cdn.example/7.7.zip"},
		{"https://{{.v}}{{.n}}-1.2.3/", "cdn.example/", "https://cdn.example/7-1.2.3/"},
		{"https://{{with .v}}{{.}}{{end}}.tar.gz{{if .n}}?n=1{{end}}", "cdn.example/7", "https://cdn.example/7.tar.gz?n=1"},
		{"{{if .no}}https://t.example/a{{else}}https://s.example{{.v}}.en.vtt{{end}}", "/a", "https://s.example/a.en.vtt"},
		{"https://{{.v}}{{range 2}}/a{{end}}.v2.yaml", "h.example:8443", "https://h.example:8443/a/a.v2.yaml"},
		{"https://{{.v}}{{if .no}}/a{{else}}/b{{end}}.en.zip", "h.example:8443", "https://h.example:8443/b.en.zip"},
		{"https://{{.v}}{{.n}}.backup.sql: ready", "cdn.example/", "https://cdn.example/7.backup.sql: ready"},
		{"https://s.example/{{.v}}.tar.xz", "a/b", "https://s.example/a/b.tar.xz"},
	})
}

func TestRender_LinkInElseBranch(t *testing.T) {
	t.Parallel()
	const (
		afterHost  = "{{if .no}}https://t.example{{else}}{{.v}}{{end}}"
		afterPath  = "{{if .no}}https://t.example/{{.no}}{{else}}{{.v}}{{end}}"
		afterQuery = "{{if .no}}https://t.example/?n={{.no}}{{else if .n}}{{.v}}{{end}}"
	)
	for _, form := range []safetemplate.Form{safetemplate.Text, safetemplate.URL} {
		for _, template := range []string{afterHost, afterPath, afterQuery} {
			for _, link := range []string{"https://s.example/o/42?a=b&c=d%2F#top", "https://s.example/#/o/42", "myapp://o#t=a.b", "/o/42"} {
				checkLinks(t, form, []linkCase{{template, link, link}})
			}
			checkLinks(t, form, []linkCase{{template, "/my page", "/my%20page"}})
		}
		checkLinks(t, form, []linkCase{
			{afterQuery, "https://[::1]/%7Ea?b", "https://[::1]/%7Ea?b"},
			{afterPath, "https://s.example/p?ids[]=1", "https://s.example/p?ids[]=1"},
			{afterPath, "https://s.example/p?t=YQ==#!/a", "https://s.example/p?t=YQ==#!/a"},
			{afterPath, "https://s.example/scan#a.pdf", "https://s.example/scan%23a.pdf"},
			{afterPath, "https://s.example/orders/#1001", "https://s.example/orders/%231001"},
			{afterPath, "s.example/my page?color=#fff", "s.example/my%20page?color=%23fff"},
			{afterPath, "https://s.example/?q=C#&page=2", "https://s.example/?q=C%23&page=2"},
			{afterPath, "www.s.example?q=a b", "www.s.example?q=a%20b"},
			{afterPath, "geo:0,0?q=Main St", "geo:0,0?q=Main%20St"},
			{"{{if .no}}https://t.example/?a=1&{{else}}{{.v}}{{end}}", "https://s.example/scan#a.pdf", "https://s.example/scan%23a.pdf"},
			{afterHost + ".tar.gz", "https://s.example/a", "https://s.example/a.tar.gz"},
			{"https://s.example/?to=" + afterQuery, "/a&b", "https://s.example/?to=%2Fa%26b"},
		})
	}
	checkLinks(t, safetemplate.Text, []linkCase{
		{afterPath, "Call us, Jörg", "Call us, Jörg"},
		{"<" + afterPath + "|Open>", "><!here", "<%3E%3C!here|Open>"},
		{"next=" + afterQuery, "/a&b", "next=%2Fa%26b"},
		{"{{if .no}}https://t.example/{{else}}geo:{{.v}}{{end}}", "Main St", "geo:Main%20St"},
		{"{{if .no}}https://t.example{{else}}{{.v}}.s.example{{end}}", "other.test/", "other.test%2F.s.example"},
		{afterHost + ".пример.рф", "other.test/", "other.test%2F.пример.рф"},
		{"{{if .no}}https://t.example/?n=1{{else}}{{.site}}{{.v}}{{end}}", ".other.test", "https%3A%2F%2Fs.example.other.test"},
		{"{{if .no}}https://t.example/?n=1{{else}}{{.no | default ``}}{{.v}}{{end}}", "//other.test", "%2F%2Fother.test"},
		{afterHost + ".s.example{{range 1}}/a{{end}}.png", "other.test/", "other.test%2F.s.example/a.png"},
		{afterHost + "-shop.com/login", "other.test/", "other.test%2F-shop.com/login"},
		{afterHost + "-shop.de/login", "other.test/", "other.test%2F-shop.de/login"},
		{afterHost + "-final.pdf", "https://s.example/a", "https://s.example/a-final.pdf"},
		{afterHost + "@s.example", "other.test/", "other.test%2F@s.example"},
		{afterHost + "{{range 1}}.s.example{{end}}", "other.test/", "other.test%2F.s.example"},
		{"{{range .list}} {{if $.no}}https://t.example/?n=1{{else}}{{.}}{{end}}{{end}}", "https://s.example/a", " https://s.example/a https://s.example/a"},
		{afterHost + ".{{.n}}", "other.test/", "other.test%2F.7"},
		{afterHost + "{{if .n}}.s.example{{end}}", "other.test/", "other.test%2F.s.example"},
		{afterHost + "{{if .no}}:8443{{else}}.s.example{{end}}", "other.test/", "other.test%2F.s.example"},
		{afterHost + ".{{if .n}} Thanks{{end}}", "https://s.example/a", "https://s.example/a. Thanks"},
		{"{{if .n}}https://s.example/?q={{else}}Search{{end}}{{.v}}", "A&B", "https://s.example/?q=A%26B"},
	})
	checkLinks(t, safetemplate.URL, []linkCase{{afterPath, "my page", "my%20page"}})
	checkLinks(t, safetemplate.HTML, []linkCase{
		{`<a href="` + afterHost + `">`, "https://s.example/a", `<a href="https://s.example/a">`},
		{`<a href="` + afterPath + `">`, "a#1.png", `<a href="a%231.png">`},
		{"<p>" + afterPath + "</p>", "<b> c", "<p>&lt;b&gt; c</p>"},
	})
}

func TestRender_BlockChoosesDomain(t *testing.T) {
	t.Parallel()
	const team = "https://{{.v}}{{if .no}}.s.test{{else}}.s.example{{end}}/a"
	checkLinks(t, safetemplate.Text, []linkCase{
		{team, "acme", "https://acme.s.example/a"},
		{team, "other.test/", "https://other.test%2F.s.example/a"},
		{team, "other.test#", "https://other.test%23.s.example/a"},
		{"https://{{.v}}{{with .no}}.s.test{{else}}.acme.shop{{end}}/a", "other.test/", "https://other.test%2F.acme.shop/a"},
		{"https://{{.v}}{{if .no}}.s.test{{else if .n}}.s.com{{else}}.s.de{{end}}", "other.test/", "https://other.test%2F.s.com"},

		// The block chooses between file extensions, or the value can be the whole host.
		{"https://{{.v}}{{if .no}}.en.vtt{{else}}.de.vtt{{end}}", "cdn.example/7", "https://cdn.example/7.de.vtt"},
		{"https://{{.v}}{{if .no}}.s.example{{end}}/a", "cdn.example/7", "https://cdn.example/7/a"},
	})
}
