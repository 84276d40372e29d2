package main

import (
	"io/fs"
	"slices"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/provider/pushoptions"
)

func templateFieldsPage(fs.FS) (*page, error) {
	byKind := map[string]fieldList{}
	for _, kind := range []string{"email", "sms", "webhook", "apns", "unsubscribe"} {
		fields, err := fileFields(kind)
		if err != nil {
			return nil, err
		}
		byKind[kind] = fields
	}
	isLocale := func(f field) bool { return f.path == channeltable.LocaleField.Name }
	locale, push := byKind["apns"].split(isLocale) // apns.yaml has all the fields of push.yaml

	p := newPage("template-fields.md", "Template fields", "internal/tools/schema and internal/provider/pushoptions")
	p.text("These are the fields of the files in `templates/TYPE/`. [Templates](templates.md) shows how to write them. " +
		"An optional field that renders empty is omitted. Every template can have this field:")
	p.fields(locale)
	for _, kind := range []string{"email", "sms", "webhook"} {
		_, own := byKind[kind].split(isLocale)
		p.fieldSection(2, code(kind+".yaml"), "", own)
	}

	content := slices.Clone(push)
	for _, group := range pushoptions.All.Fields {
		content.cut(group.Name)
	}
	p.fieldSection(2, code("push.yaml"), "A file for one push channel, such as `fcm.yaml`, has the same fields.", content)
	p.heading(2, "Push options")
	p.text("A push template can have these groups of options, whose names are the providers' own. " +
		"Only the policy sets the collapse ID, expiry and priority.")
	for _, group := range pushoptions.All.Fields {
		doc, options := push.cut(group.Name)
		p.fieldSection(3, code(group.Name), doc, options.trimmed(group.Name+"."))
	}
	p.fieldSection(2, "Unsubscribe page", "`templates/_shared/unsubscribe.yaml` and its translations replace the page's text.", byKind["unsubscribe"])
	return p, nil
}
