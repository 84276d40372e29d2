package templates

import (
	"maps"
	"slices"

	"github.com/notifier/notifier/internal/provider/channeltable"
)

// checkHeaders validates an email's custom headers. The channel checks the rendered values.
func (p *parser) checkHeaders(headers map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		problem := channeltable.HeaderProblem(name)
		switch headers[name].(type) {
		case []any, map[string]any:
			problem = "must be one line of text; put JSON in quotes"
		}
		if path := []any{channeltable.HeadersField.Name, name}; problem != "" {
			p.addError(p.doc.Line(path...), path, "%s", problem)
		}
	}
}
