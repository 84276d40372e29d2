package templates

import (
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/localize"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// A template setting is named after the field that it applies to, plus one of these suffixes, as in html_file.
const (
	fileSuffix   = "_file"
	layoutSuffix = "_layout"
)

// readSettings moves the settings from a file's values to p.settings and validates them.
// It adds an empty value for a field that is read from another file.
func (p *parser) readSettings(shape channeltable.Template, values map[string]any) {
	p.settings = map[string]strictyaml.Text{}
	for _, rule := range shape.Fields {
		v, ok := values[rule.Name].(strictyaml.Text)
		if !ok || rule.Holds != channeltable.HoldsSetting {
			continue
		}
		delete(values, rule.Name)
		p.settings[rule.Name] = v
		path := []any{rule.Name}
		if field, ok := strings.CutSuffix(rule.Name, fileSuffix); ok {
			if values[field] != nil {
				p.addError(v.Line, path, "cannot be combined with %s; remove one of them", field)
			}
			values[field] = strictyaml.Text{Line: v.Line}
		}
		if field, ok := strings.CutSuffix(rule.Name, layoutSuffix); ok && values[field] == nil {
			p.addError(v.Line, path, "the template has no %s to put in the layout", field)
		}
		if rule == channeltable.LocaleField && !localize.Known(foldLocale(v.Value)) {
			p.addError(v.Line, path, "unknown locale %q: use a language tag such as fr or fr-CA", v.Value)
		}
	}
}
