package recipients

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/fieldname"
)

// ignoredSynonym is an address column whose channel -ignore names, but under another header. An example is the column
// "Phone Number" with -ignore phone.
type ignoredSynonym struct {
	index   int
	header  string
	channel string
	// ignored is the name in -ignore.
	ignored string
}

// isUnambiguous reports whether -ignore must mean this column. Beside a column "sms", -ignore phone can instead mean a
// column of landlines that this file lacks.
func (s ignoredSynonym) isUnambiguous() bool {
	return s.ignored == s.channel || strings.HasPrefix(fieldname.SnakeCase(s.header), s.ignored)
}

// findIgnoredSynonyms returns the synonyms of the names in -ignore that match no header, except columns that -column
// chose. fields lists the fields of each header.
func (m *Columns) findIgnoredSynonyms(headers []string, fields [][]string) (synonyms []ignoredSynonym) {
	for _, name := range m.ignored {
		channel := defaultField(name)
		if !isChannel(channel) || m.isTarget(channel) {
			continue
		}
		i := slices.IndexFunc(fields, func(filled []string) bool { return slices.Contains(filled, channel) })
		isHeader := slices.ContainsFunc(headers, func(header string) bool { return fieldname.SnakeCase(header) == name })
		if i >= 0 && !isHeader {
			synonyms = append(synonyms, ignoredSynonym{index: i, header: headers[i], channel: channel, ignored: name})
		}
	}
	return synonyms
}

// skipIgnoredSynonyms skips the unambiguous synonyms in a CSV file, unless they hold its only addresses.
func (f *File) skipIgnoredSynonyms() {
	for _, s := range f.columns.findIgnoredSynonyms(f.table.Header, f.fields) {
		if s.isUnambiguous() && f.hasChannelBesides(s.channel) {
			f.fields[s.index] = slices.DeleteFunc(f.fields[s.index], func(field string) bool { return field == s.channel })
			f.warn("-ignore %s skips the addresses in column %q", s.ignored, s.header)
		}
	}
	for _, remaining := range f.columns.findIgnoredSynonyms(f.table.Header, f.fields) {
		f.warnStillUsed(remaining)
	}
}

func (f *File) hasChannelBesides(channel string) bool {
	return slices.ContainsFunc(slices.Concat(f.fields...), func(field string) bool { return isChannel(field) && field != channel })
}

func (f *File) warnStillUsed(s ignoredSynonym) {
	f.warn("-ignore %s does not match column %q, whose addresses are still used", s.ignored, s.header)
}
