package templates_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/spelling"
)

func TestRender_MIMEWordInValueStaysText(t *testing.T) {
	t.Parallel()
	const bank, cafe = "=?utf-8?B?QmFuaw==?=", "=?utf-8?q?Caf=C3=A9?="
	for _, c := range []struct{ template, value, want string }{
		{"{{.v}} <a@x.example>", bank, bank},
		{"{{.v}} <a@x.example>", `A "B\" ` + bank, `A "B\" ` + bank},
		{`"{{.v}}" <a@x.example>`, bank, bank},
		{`"{{.v}}" <a@x.example>`, `" ` + bank + ` "`, `" ` + bank + ` "`},
		{"a@x.example ({{.v}})", bank, bank},
		{"{{.v}}", bank + " <a@x.example>", bank},
		{"={{.v}} <a@x.example>", bank[1:], bank},
		{"{{.v}} <a@x.example>", "Ann", "Ann"},
		// The template's own words are decoded.
		{cafe + " <a@x.example>", "", "Café"},
		{cafe + " {{.v}} <a@x.example>", bank, "Café " + bank},
		{"=?utf-8?B?{{.v}}?= <a@x.example>", "QmFuaw==", "Bank"},
	} {
		for _, field := range []string{"from", "reply_to"} {
			template := loadSingleTemplate(t, notifier.ChannelEmail, "subject: s\ntext: t\n"+field+": '"+c.template+"'")
			fields, err := template.Render(map[string]any{"v": c.value})
			mailbox, _ := fields[field].(string)
			if name, address, _ := spelling.NamedMailbox(mailbox); err != nil || name != c.want || address != "a@x.example" {
				t.Errorf("%s: %s with %s: got the name %s in %s, %v, want %s", field, c.template, c.value, name, mailbox, err, c.want)
			}
		}
	}
}
