package recipients

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/fieldname"
	"github.com/notifier/notifier/internal/text/shell"
)

// IgnoreCaution accompanies advice to use -ignore, because a column can mark opt-outs under any header.
const IgnoreCaution = "-ignore skips no row, so first remove anyone who opted out"

// AdviseOnUnused returns the next step for columns whose variables the policy does not declare. The -ignore flag that
// it suggests omits the columns that are known to mark opt-outs, because skipping one would send to the people in it.
func (m *Columns) AdviseOnUnused(headers []string) string {
	var advice, ignorable []string
	for _, header := range headers {
		if !m.HasFiles && slices.Contains(m.fieldsOf(header), "data."+fileField) {
			advice = append(advice, fmt.Sprintf("to attach the files that column %q names, add -attach-dir", header))
		}
		switch {
		case m.assigned[fieldname.SnakeCase(header)] != nil: // -ignore does not undo an assignment
			advice = append(advice, fmt.Sprintf("correct the variable that -column assigns to column %q", header))
		case newUndeclaredColumn(0, header).marksOptOuts:
			advice = append(advice, fmt.Sprintf("if column %q marks opt-outs, remove those people, and only then the column", header))
		default:
			ignorable = append(ignorable, spellForIgnore(header))
		}
	}
	if ignorable != nil {
		list := strings.Join(ignorable, ",")
		advice = append(advice, fmt.Sprintf("%s, then assign columns to variables with -column, or skip them with -ignore %q", IgnoreCaution, list))
	}
	return strings.Join(advice, "; ")
}

// spellForIgnore replaces commas, and the characters that a shell interprets in double quotes. The result names the
// same column, because -ignore disregards punctuation.
func spellForIgnore(header string) string {
	return strings.Map(func(r rune) rune {
		if r == ',' || !shell.IsLiteral(r) {
			return ' '
		}
		return r
	}, header)
}
