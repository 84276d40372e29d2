package templates_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/templates"
)

func TestLoad_JSONHeaderWarnsOnlyAboutUnescapedValues(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`{"category": ["receipt"]}`: "",
		`{"category": {{json .a}}}`: "",
		`{"category": "{{.a}}"}`:    "headers.X-SMTPAPI: escape each value with {{json .x}}",
	} {
		_, problems := templates.Load(fstest.MapFS{"t/email.yaml": {Data: fmt.Appendf(nil, "{subject: s, text: t, headers: {X-SMTPAPI: '%s'}}", value)}}, ".")
		if len(problems) != min(len(want), 1) || !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: got %v, want %q", value, problems, want)
		}
	}
}
