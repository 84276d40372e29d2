package templates

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/provider/pushoptions"
	"github.com/notifier/notifier/strictyaml"
)

// checkOptions validates the names and constant values in a group of push options.
// Render validates the values that depend on the request.
func (p *parser) checkOptions(group string, v any) {
	if _, problem := pushoptions.All.Field(group).Check(maskTemplates(v)); problem != nil {
		path := append([]any{group}, problem.Path...)
		p.addError(p.doc.Line(path...), path, "%s", problem.Message)
	}
	written := func(name string) bool { return p.doc.Has(name) || p.doc.Unread(name) }
	if group != pushoptions.FCM && !slices.ContainsFunc([]string{"title", "body"}, written) {
		p.addError(p.doc.Line(group), []any{group}, "requires title or body, because these options apply to visible notifications")
	}
}

// maskTemplates returns a copy of a YAML value with a placeholder for each template.
func maskTemplates(v any) any {
	switch v := v.(type) {
	case strictyaml.Text:
		if strings.Contains(v.Value, "{{") {
			return pushoptions.Unrendered{}
		}
		return v.Value
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = maskTemplates(v[i])
		}
		return items
	case map[string]any:
		fields := make(map[string]any, len(v))
		for name := range v {
			fields[name] = maskTemplates(v[name])
		}
		return fields
	}
	return v
}

// optionValueType returns the value type of the push option at path, which must exist.
func optionValueType(path []any) channeltable.Holds {
	switch pushoptions.All.At(path).Type {
	case pushoptions.String:
		return channeltable.HoldsLine
	case pushoptions.URL:
		return channeltable.HoldsURL
	case pushoptions.Bool, pushoptions.Bit, pushoptions.Fraction, pushoptions.List, pushoptions.Object:
	}
	return channeltable.HoldsAnything
}
