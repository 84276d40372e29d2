package addresslist

import (
	"github.com/notifier/notifier/internal/text/fieldname"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// These patterns match a column that classifies bounces, and its values for a temporary failure, after fieldname.Fold.
var (
	bounceKindHeader = lazyregexp.New(`(type|reason|status|bounce|event)$`)
	softBounceValue  = lazyregexp.New(`^(soft(bounce[ds]?)?|transient|autoresponder)$`)
)

// checkSoftBounce adds a warning if the value of the named column or field is the first to mark a temporary failure.
func (l *List) checkSoftBounce(line int, name, value string) {
	if l.hasSoftBounce || len(value) > maxStatusBytes {
		return
	}
	if softBounceValue.MatchString(fieldname.Fold(value)) && bounceKindHeader.MatchString(fieldname.Fold(name)) {
		l.hasSoftBounce = true
		l.addNote(line, "warning: %q marks a soft bounce, whose address may still work, but the command suppresses everyone in the file", value)
	}
}
