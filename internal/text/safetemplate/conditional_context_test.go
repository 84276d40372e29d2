package safetemplate_test

import (
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// These markers must stay actions, because text would be escaped or checked differently.
func TestConditionalComments_UnlikeText(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, text, want string
		isRejected       bool
	}{
		{name: "in a title", text: "<title><!--[if mso]></title>", want: "<title>&lt;!--[if mso]&gt;</title>"},
		{name: "in an attribute", text: `<p title="<![endif]-->">`, want: `<p title="&lt;![endif]--&gt;">`},
		{name: "with a link", text: "<!--[if https://a.test{{.v}}]>", want: "<!--[if https://a.test.b.test]>"},
		{name: "with the placeholder for unsafe values", text: "<!--[if ZgotmplZ]>", isRejected: true},
	} {
		got, err := renderValue(t, safetemplate.HTML, tc.text, `".b.test"`)
		if got != tc.want || (err != nil) != tc.isRejected {
			t.Errorf("%s: got %q, %v, want %q", tc.name, got, err, tc.want)
		}
	}
}
