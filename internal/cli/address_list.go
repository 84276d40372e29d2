package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/strictyaml"
)

// addressList is the result of reading an import file.
type addressList struct {
	file string
	// addresses are the valid addresses in file order, without duplicates.
	addresses []listedAddress
	seen      map[string]bool
	// repeated counts the duplicates.
	repeated int
	// notes describe the parts of the file that were skipped on purpose.
	notes []string
	// problems are the entries that could not be imported. They fail the command.
	problems []strictyaml.Problem
}

type listedAddress struct {
	line  int
	value string
}

// skippedAddress is an address found outside the imported column or field.
type skippedAddress struct {
	listedAddress
	// source names the column or field that contains the address.
	source string
	// misplaced is set if the address was probably meant to be imported.
	misplaced bool
}

func newAddressList(file string) *addressList {
	return &addressList{file: file, seen: map[string]bool{}}
}

func (l *addressList) add(line int, address string) {
	folded := notifier.Folded(address)
	if l.seen[folded] {
		l.repeated++
		return
	}
	l.seen[folded] = true
	l.addresses = append(l.addresses, listedAddress{line, address})
}

func (l *addressList) addProblem(line int, format string, args ...any) {
	l.problems = append(l.problems, strictyaml.Problem{File: l.file, Line: line, Message: fmt.Sprintf(format, args...)})
}

func (l *addressList) addNote(line int, format string, args ...any) {
	l.notes = append(l.notes, fmt.Sprintf("%s:%d: %s", l.file, line, fmt.Sprintf(format, args...)))
}

// reportSkipped reports the skipped addresses that were not imported from elsewhere in the
// file: a problem for each misplaced one, and one note per column or field for the rest.
func (l *addressList) reportSkipped(skipped []skippedAddress) {
	var firsts []skippedAddress
	counts := map[string]int{}
	for _, s := range skipped {
		switch {
		case l.seen[notifier.Folded(s.value)]:
		case s.misplaced:
			l.addProblem(s.line, "%q in %s was not imported; move it to the address column, or set -column to ignore other columns", s.value, s.source)
		default:
			if counts[s.source]++; counts[s.source] == 1 {
				firsts = append(firsts, s)
			}
		}
	}
	for _, s := range firsts {
		l.addNote(s.line, "ignored %s in %s", phrase.Count(counts[s.source], "address"), s.source)
	}
}

// listReader extracts addresses from an import file.
type listReader struct {
	file string
	// column is the value of -column: a header, column number or JSON field.
	column string
	// channel is the value of -channel. If it is empty, each address's form determines its
	// channel.
	channel notifier.Channel
	kinds   map[notifier.Channel]channels.Kind
}

// read parses a plain list, CSV or JSON file. An error means that nothing can be imported.
func (r *listReader) read(src []byte) (*addressList, error) {
	text, err := decodeText(src)
	if err != nil {
		return nil, fmt.Errorf("%s %w", r.file, err)
	}
	if jsonStart.Match(text) {
		return r.readJSON(text)
	}
	if r.column == "" && r.isRecipientList(string(text)) {
		return r.readRecipients(string(text)), nil
	}
	return r.readTable(r.bestSheet(text))
}

// readRecipients reads a list pasted from an email client.
func (r *listReader) readRecipients(text string) *addressList {
	list := newAddressList(r.file)
	for i, line := range strings.Split(text, "\n") {
		for _, entry := range splitRecipients(line) {
			for _, err := range r.addCell(list, i+1, entry) {
				list.addProblem(i+1, "%q: %v", entry, err)
			}
		}
	}
	return list
}

// readTable reads the address column of a table.
func (r *listReader) readTable(t *sheet) (*addressList, error) {
	column, err := r.columnOf(t)
	if err != nil {
		return nil, err
	}
	list := newAddressList(r.file)
	list.problems = t.problems
	first := slices.IndexFunc(t.rows, func(w sheetRow) bool { return r.hasAddress(w.cell(column)) })
	if first < 0 {
		return nil, fmt.Errorf("%s: no addresses found; expected one per line (such as ann@example.com or +15555550100), CSV, or JSON without leading text; for device tokens, set -channel", r.file)
	}
	titles := r.titles(t.rows[:first], column)
	for _, row := range t.rows[:titles] {
		if said := cmp.Or(append([]string{row.cell(column)}, row.cells...)...); said != "" {
			list.addNote(row.line, "skipped header: %s", phrase.Printable(said))
		}
	}
	for _, row := range t.rows[titles:] {
		if row.blank() {
			continue
		}
		for _, err := range r.addCell(list, row.line, row.cell(column)) {
			list.addProblem(row.line, "%v", err)
		}
	}
	list.reportSkipped(r.findSkipped(t, column, looksLike(list.addresses[0].value)))
	return list, nil
}

// findSkipped returns the addresses outside the imported column. Unless the user chose the
// column, an address on the imported channel is misplaced if it fills a cell or starts one
// of the cell's later lines, which happens when stray quotes join several rows.
func (r *listReader) findSkipped(t *sheet, column int, channel notifier.Channel) (skipped []skippedAddress) {
	for _, row := range t.rows {
		for i, cell := range row.cells {
			if i == column {
				continue
			}
			addresses := r.findAddresses(cell)
			fills := len(addresses) > 0 && r.hasAddress(cell)
			for _, address := range addresses {
				misplaced := r.column == "" && looksLike(address) == channel && (fills || strings.Contains(cell, "\n"+address))
				skipped = append(skipped, skippedAddress{listedAddress{row.line, address}, fmt.Sprint("column ", i+1), misplaced})
			}
		}
	}
	return skipped
}

// bestSheet parses text with the separator that yields the most addresses. A plain list
// becomes a table with one column.
func (r *listReader) bestSheet(text []byte) *sheet {
	text, said := separatorLine(text)
	if said != 0 {
		return readSheet(r.file, text, said)
	}
	var best *sheet
	most := -1
	for _, separator := range []rune{',', ';', '\t', '|'} {
		if best != nil && !bytes.ContainsRune(text, separator) {
			continue
		}
		t, addresses, split := readSheet(r.file, text, separator), 0, 0
		for _, row := range t.rows {
			n := r.countAddresses(row.cells)
			addresses += n
			if len(row.cells) > 1 && looksLike(row.cells[0]) != notifier.ChannelWebhook { // URLs can contain separators
				split += n
			}
		}
		// An unsplit row such as "7|ann@example.com" or "7;Ann <ann@example.com>" is also a
		// valid address, so a separator that splits most rows wins a tie.
		score := 2 * addresses
		if 2*split > addresses {
			score++
		}
		if score > most {
			best, most = t, score
		}
	}
	return best
}

// columnOf returns the index of the address column. If a second column has at least half
// as many addresses, the user must choose, because a wrong guess (such as the sender
// column) would be hard to notice.
func (r *listReader) columnOf(t *sheet) (int, error) {
	if r.column != "" {
		return r.columnAsked(t)
	}
	counts := make([]int, t.width())
	for _, row := range t.rows {
		for i, cell := range row.cells {
			if r.hasAddress(cell) {
				counts[i]++
			}
		}
	}
	best := 0
	for i, n := range counts {
		if n > counts[best] {
			best = i
		}
	}
	for i, n := range counts {
		if i != best && n > 0 && 2*n >= counts[best] {
			return 0, fmt.Errorf("%s: columns %d and %d both contain addresses; select one with -column, or put each address on its own line", r.file, min(i, best)+1, max(i, best)+1)
		}
	}
	return best, nil
}

func (r *listReader) columnAsked(t *sheet) (int, error) {
	for _, row := range t.rows {
		for i := range row.cells {
			if strings.EqualFold(row.cell(i), strings.TrimSpace(r.column)) {
				return i, nil
			}
		}
	}
	if n, err := strconv.Atoi(r.column); err == nil && n >= 1 && n <= t.width() {
		return n - 1, nil
	}
	return 0, fmt.Errorf("%s: no column %q; set -column to a header name or a number from 1 to %d", r.file, r.column, t.width())
}

// titles counts the header rows among the rows before the first valid address. A row that
// resembles a mistyped address is not a header.
func (r *listReader) titles(rows []sheetRow, column int) (n int) {
	for _, row := range rows {
		cell := row.cell(column)
		if strings.ContainsAny(cell, "@+") || cell != "" && !strings.ContainsFunc(cell, unicode.IsLetter) {
			break
		}
		n++
	}
	return n
}

// check validates an address. Device tokens require -channel, because any word is a valid
// FCM token.
func (r *listReader) check(value string) error {
	if value == "" {
		return errors.New("missing address")
	}
	kind := r.kinds[cmp.Or(r.channel, looksLike(value))]
	if kind == nil {
		return errors.New("invalid address; use the form ann@example.com or +15555550100, or set -channel for device tokens")
	}
	var refused *notifier.Error
	if !errors.As(kind.CheckAddress(notifier.Address{Value: value}), &refused) || strings.HasPrefix(refused.Field, "keys.") {
		return nil // suppressing a Web Push endpoint needs no keys
	}
	return errors.New(refused.Message)
}

// looksLike guesses an address's channel from its form, or returns "".
func looksLike(value string) notifier.Channel {
	switch {
	case strings.Contains(value, "://"):
		return notifier.ChannelWebhook
	case strings.Contains(value, "@"):
		return notifier.ChannelEmail
	case strings.HasPrefix(value, "+"):
		return notifier.ChannelSMS
	}
	return ""
}
