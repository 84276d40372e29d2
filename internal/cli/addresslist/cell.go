package addresslist

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/table"
)

var (
	// embeddedEmail matches an email address in free text, such as a bounce message.
	embeddedEmail = lazyregexp.New(`(?:"[^"@]+"|[\pL\pN_][^\s<>()\[\]",;:|@]*)@[\pL\pN-]+(?:\.[\pL\pN-]+)*`)
	// surname matches the first part of an unquoted name such as "Lee, Ann".
	surname = lazyregexp.New(`^[\pL\s'-]+\.?$`)
)

// addCell adds the addresses in a cell to list, and returns an error for each invalid one.
func (r *Reader) addCell(list *List, cell string) (errs []error) {
	entries := r.splitCell(cell)
	for _, entry := range entries {
		switch err := r.checkAddress(entry); {
		case err == nil:
			list.add(entry)
		case len(entries) > 1:
			errs = append(errs, fmt.Errorf("%q: %w", entry, err))
		default:
			errs = append(errs, err)
		}
	}
	return errs
}

// splitCell returns the entries of a cell that lists several addresses, or else the cell.
func (r *Reader) splitCell(cell string) []string {
	if strings.ContainsAny(cell, ",;\n") && !r.isAddress(cell) {
		// Split only if that yields several addresses: "ann,lee@example.com" is a typo, not a list.
		if entries := Split(cell); r.countAddresses(entries) > 1 {
			return entries
		}
	}
	return []string{cell}
}

// Split splits a list such as `Lee, Ann <ann@example.com>; bob@example.com` and
// removes the display names. Unlike mail.ParseAddressList, it accepts Outlook's semicolons
// and unquoted names, and keeps invalid entries for the caller to report.
func Split(s string) (entries []string) {
	for _, group := range table.SplitUnquoted(s, ";\n") {
		parts := table.SplitUnquoted(group, ",")
		for i, part := range parts {
			inName := i+1 < len(parts) && surname.MatchString(part) && strings.Contains(parts[i+1], "<")
			if entry := Clean(part); entry != "" && !inName {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// findAddresses returns a cell's addresses, including email addresses within other text.
func (r *Reader) findAddresses(cell string) []string {
	if entries := r.splitCell(cell); r.countAddresses(entries) == len(entries) {
		return entries
	}
	if !strings.Contains(cell, "@") {
		return nil
	}
	return embeddedEmail.FindAllString(cell, -1)
}

// hasAddress reports whether addCell would add at least one address.
func (r *Reader) hasAddress(cell string) bool {
	return slices.ContainsFunc(r.splitCell(cell), r.isAddress)
}

func (r *Reader) isAddress(value string) bool { return r.checkAddress(value) == nil }

func (r *Reader) countAddresses(values []string) (n int) {
	for _, value := range values {
		if r.isAddress(value) {
			n++
		}
	}
	return n
}

// Clean strips surrounding white space, spreadsheet text markers (="…" and a leading
// apostrophe) and an email display name.
func Clean(s string) string {
	s = strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	if inner, ok := strings.CutPrefix(s, `="`); ok {
		s = strings.TrimSuffix(inner, `"`)
	}
	if strings.HasPrefix(s, "'+") {
		s = s[1:]
	}
	if from := strings.LastIndexByte(s, '<'); from >= 0 && strings.HasSuffix(s, ">") {
		// Keep a "name" that contains another address, so that the address is not lost.
		name, address := s[:from], s[from+1:len(s)-1]
		isOther := func(found string) bool { return notifier.Folded(found) != notifier.Folded(address) }
		if !strings.Contains(name, ">") && !slices.ContainsFunc(embeddedEmail.FindAllString(name, -1), isOther) {
			return address
		}
	}
	return s
}
