package dashboard

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier/internal/text/nearest"
)

// warnOfUnknownNames returns a warning for each name in a page's filter that is not configured. The filter still
// applies, because a removed type or account can have deliveries. Names that the caller may not see count as unknown.
func (d *Dashboard) warnOfUnknownNames(v *request) (warnings []string) {
	q := v.trimmedQuery()
	check := func(field string, known []string) {
		if name := q.Get(field); !slices.Contains(known, name) {
			warnings = append(warnings, formatSentence(fmt.Sprintf("unknown or removed %s %.128q%s", field, name, nearest.Hint(name, known))))
		}
	}
	if q.Get("type") != "" && d.policies() != nil {
		check("type", d.allowedTypes(v.who))
	}
	if q.Get("account") != "" && d.cfg.Accounts != nil {
		var names []string
		for _, a := range d.visibleAccounts(v) {
			names = append(names, a.Name)
		}
		check("account", names)
	}
	return warnings
}
