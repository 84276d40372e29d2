package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestRender_ProviderPlaceholder(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`<a href="{{"{{amazonSESUnsubscribeUrl}}"}}">`:          `<a href="{{amazonSESUnsubscribeUrl}}">`,
		`<a HREF = '{{"{{{ pm:unsubscribe }}}"}}'>`:             `<a HREF = '{{{ pm:unsubscribe }}}'>`,
		`{{if .v}}<a href="{{"{{x}}"}}">{{"{{x}}"}}</a>{{end}}`: `<a href="{{x}}">{{x}}</a>`,
		`<!--[if mso]><v:rect href="{{"{{x}}"}}"><![endif]-->`:  `<!--[if mso]><v:rect href="{{x}}"><![endif]-->`,
		`<a href="{{"{% unsubscribe %}"}}">`:                    `<a href="{% unsubscribe %}">`,
		// Data, other constants and parts of a link are still encoded.
		`<a href="{{.v}}">`:            `<a href="%7b%7bx%7d%7d">`,
		`<a href="{{"{{\"}}"}}">`:      `<a href="%7b%7b%22%7d%7d">`,
		`<a href="/?q={{"{{x}}"}}">`:   `<a href="/?q=%7b%7bx%7d%7d">`,
		`<a href="{{"{{x}}"}}{{.v}}">`: `<a href="%7b%7bx%7d%7d%7b%7bx%7d%7d">`,
	} {
		for _, form := range []safetemplate.Form{safetemplate.HTML, safetemplate.VerbatimHTML} {
			tmpl, err := safetemplate.Parse(text, form)
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			if got, err := tmpl.Render(map[string]any{"v": "{{x}}"}); err != nil || got != want {
				t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
			}
		}
	}
}

func TestParse_SuggestsQuotingAPlaceholder(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`<a href="{{amazonSESUnsubscribeUrl}}">`: `write {{"{{amazonSESUnsubscribeUrl}}"}}`,
		"Bye\n{{{ pm:unsubscribe }}}":            `write {{"{{{ pm:unsubscribe }}}"}}`,
		`{{"{{{ pm:unsubscribe }}}"}} {{now}}`:   `unknown function "now"`,
		"{{now}}\n{{amazonSESUnsubscribeUrl}}":   `unknown function "now"`,
	} {
		if _, err := safetemplate.Parse(text, safetemplate.HTML); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
