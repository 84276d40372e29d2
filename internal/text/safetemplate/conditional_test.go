package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestConditionalComments_Preserved(t *testing.T) {
	t.Parallel()
	forms := [][2]string{
		{"<!--[if mso]>", "<![endif]-->"},
		{"<!--[IF(gte mso 9)|(IE)] >", "<![ENDIF] -->"},
		{"<!--[if\nmso]>", "<!--[endif]-->"},
		{"<![if !mso]>", "<![endif]>"},
		{"<!--[if !mso]><!-- -->", "<![endif]-->"},
		{"<!--[if mso]><![if !vml]>", "<![endif]><![endif]-->"},
		{"<!--[if gt IE 8]><!-- others --><!--[if IE]>", "<![endif]--><!--<![endif]-->"},
	}
	for _, reveal := range []string{"<!-->", "<!--->", "<!---->", "<!-- -->", "<! -->", "-->", " -->", " <!-->", "\n<!-- -->", "<!-- others -->"} {
		for _, end := range []string{"<!--<![endif]-->", "<!-- <![endif]-->", "<!--\n<![endif] -->", "<!--[endif]-->", "<!-- end <![endif]-->", "<!--><![endif]-->"} {
			if reveal != "<!-- others -->" || end != "<!--><![endif]-->" { // ambiguous: also a hidden block with a note
				forms = append(forms, [2]string{"<!--[if !mso]>" + reveal, end})
			}
		}
	}
	for _, f := range forms {
		for content, escaped := range map[string]string{
			"<b>x</b><!-- note -->": "<b>x</b>",
			`{{range 1}}<a href="/?q={{$.v}}" title="{{$.v}}">{{$.v}}</a>{{end}}`: `<a href="/?q=--%3e%3c%22" title="--&gt;&lt;&#34;">--&gt;&lt;&#34;</a>`,
		} {
			got, err := renderValue(t, safetemplate.HTML, "a"+f[0]+content+f[1]+"z", `"--><\""`)
			if want := "a" + f[0] + escaped + f[1] + "z"; err != nil || got != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
		if got, err := renderValue(t, safetemplate.HTML, f[0]+`<a href="{{.v}}">`+f[1], `"javascript:x"`); err == nil {
			t.Errorf("unsafe link was rendered: %q", got)
		}
	}
}

func TestConditionalComments_WithOtherSyntax(t *testing.T) {
	t.Parallel()
	for template, want := range map[string]string{
		"<!--[if mso]><!-- note -->a<![endif]-->":                                  "<!--[if mso]>a<![endif]-->",
		"<!--[if mso]><!--[if !supportLists]-->a<!--[endif]--><![endif]-->":        "<!--[if mso]>a<![endif]-->",
		"<!--[if mso {{.v}}]>a<![endif]-->":                                        "<!--[if mso 9&gt;]>a<![endif]-->",
		"a<!-- off {{.v}} <!--[if mso]>b<![endif]-->z":                             "az",
		"{{if .v}}<!--[if !mso]><!-- -->{{end}}a{{if .v}}<!-- <![endif]-->{{end}}": "<!--[if !mso]><!-- -->a<!-- <![endif]-->",
		"<style><![if !mso]>a{}<![endif]></style>":                                 "<style><![if !mso]>a{}<![endif]></style>",
	} {
		if got, err := renderValue(t, safetemplate.HTML, template, `"9>"`); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", template, got, err, want)
		}
	}
}

func TestConditionalComments_CostNoSteps(t *testing.T) {
	t.Parallel()
	const block = "<!--[if mso]><![endif]-->"
	got, err := renderValue(t, safetemplate.HTML, "{{range 30000}}"+block+"{{end}}", "null")
	if err != nil || got != strings.Repeat(block, 30000) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	if _, err := renderValue(t, safetemplate.HTML, block+"{{range 1000000000}}{{end}}", "null"); err == nil {
		t.Error("a loop without output is not limited")
	}
}
