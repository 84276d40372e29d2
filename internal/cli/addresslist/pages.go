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
	// records holds the records that have an address field.
	records map[int]bool
	// nextTokenLine is the line of a NextToken that no address follows, or 0.
	nextTokenLine int
	total         jsonValue
}

func (p *pagination) addAddress(v jsonValue) {
	p.records[v.record] = true
	p.nextTokenLine = 0
}

// addMetadata records v if it describes the export's pages, and reports whether it does.
func (p *pagination) addMetadata(v jsonValue) bool {
	switch {
	case strings.EqualFold(v.field, "NextToken") && v.text != "":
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
	if p.records[p.total.record] {
		return // a total beside an address is about that person
	}
	if total, err := strconv.Atoi(p.total.text); err == nil && total > len(p.records) {
		list.addNote(p.total.line, "warning: the file has %d of the export's %d records; import its other pages too", len(p.records), total)
	}
}
