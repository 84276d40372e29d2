package safetemplate_test

import (
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestLineBreaks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ template, value, want string }{
		{"<p>{{linebreaks .v}}</p>", "a < b\r\n\n<i>\rc\u2028&amp;", "<p>a &lt; b<br><br>&lt;i&gt;<br>c<br>&amp;amp;</p>"},
		{"{{.v | truncate 4 | linebreaks}}", "a\nbcdef", "a<br>b…"},
		{`<a title="{{linebreaks .v}}">`, `" x="`, `<a title="&#34; x=&#34;">`},
	} {
		tmpl, err := safetemplate.Parse(test.template, safetemplate.HTML)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := tmpl.Render(map[string]any{"v": test.value}); got != test.want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", test.template, got, err, test.want)
		}
	}
}
