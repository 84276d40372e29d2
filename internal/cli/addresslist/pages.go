package addresslist

import (
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// totalField matches the field with the number of records on all pages of an export.
var totalField = lazyregexp.New(`(?i)^(?:data\.|meta\.)?total_?(?:items|count)?$`)

// pagination collects the signs that a file lacks some pages of a JSON export.
type pagination struct {
	// open holds the records that have an address field and have not ended. records counts those that have ended.
	open    map[int]bool
	records int
	// nextTokenLine is the line of a NextToken that no address follows, or 0.
	nextTokenLine int
	total         jsonValue
	// isPersonalTotal is true if total is beside an address, and therefore about that person.
	isPersonalTotal bool
}

func (p *pagination) addAddress(v jsonValue) {
	p.open[v.record] = true
	p.nextTokenLine = 0
}

func (p *pagination) endRecord(id int) {
	if id == p.total.record {
		p.isPersonalTotal = p.open[id]
	}
	if p.open[id] {
		p.records++
	}
	delete(p.open, id)
}

func isNextToken(v jsonValue) bool { return strings.EqualFold(v.field, "NextToken") && v.text != "" }

// addMetadata records v if it describes the export's pages, and reports whether it does.
func (p *pagination) addMetadata(v jsonValue) bool {
	switch {
	case isNextToken(v):
		p.nextTokenLine = v.line
	case totalField.MatchString(v.field) && isCount(v.text):
		p.total = v
	default:
		return false
	}
	return true
}

func isCount(text string) bool {
	_, err := strconv.Atoi(text)
	return err == nil
}

// reportMissingPages adds a note to list for each sign of a missing page.
func (p *pagination) reportMissingPages(list *List) {
	if p.nextTokenLine > 0 {
		list.addNote(p.nextTokenLine, "the export has a NextToken; import its remaining pages too")
	}
	if p.isPersonalTotal {
		return
	}
	if total, err := strconv.Atoi(p.total.text); err == nil && total > p.records {
		list.addNote(p.total.line, "warning: the file has %d of the export's %d records; import its other pages too", p.records, total)
	}
}
