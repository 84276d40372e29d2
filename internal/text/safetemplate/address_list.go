package safetemplate

import (
	"fmt"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// maxAddresses limits the parts into which commas and semicolons divide an AddressList.
const maxAddresses = 50

var withoutMarkers = strings.NewReplacer(valueStart, "", valueEnd, "")

// The following patterns match the result of maskValues, so they never see data.
const bareAddress = `[^\s<>,;]+@[^\s<>,;]*[.\x00][^\s<>,;]*`

var (
	// wholeAddress matches "Name <address>" or a@b.example, with an optional comment.
	wholeAddress = lazyregexp.New(`(?:<[^<>]*[@\x00][^<>]*>|^` + bareAddress + `)\s*(?:\([^()]*\))?$`)
	// unnamedAddresses matches the rest of a list, unless it continues a display name, as in "{{.first}} <address>".
	unnamedAddresses = lazyregexp.New(`^(?:\s*\x00*\s*[,;])*\s*(?:\x00*\s*$|` + bareAddress + `\s*(?:[,;]|$))`)
)

// RenderAddresses is like RenderFor for an AddressList, but splits the output at each comma or semicolon that the
// template's own text has after an address. The content of a value never affects the split, so it cannot add an address.
// Blank addresses are omitted, and the others are not validated.
func (t *Template) RenderAddresses(locale Locale, budget *Budget, data map[string]any) (addresses []string, err error) {
	marked, err := t.renderMarked(locale, budget, data)
	if err != nil {
		return nil, err
	}
	masked := maskValues(marked)
	if strings.Count(masked, ",")+strings.Count(masked, ";") >= maxAddresses {
		return nil, &Error{Line: 1, Message: fmt.Sprintf("the list is too long; at most %d addresses are allowed", maxAddresses)}
	}
	start := 0
	for end := range len(masked) + 1 {
		if !endsAddress(masked[start:end], masked[end:]) {
			continue
		}
		address, err := t.finishOutput(marked[start:end])
		if err != nil {
			return nil, err
		}
		if address = strings.Trim(address, " "); address != "" {
			addresses = append(addresses, address)
		}
		start = end + 1
	}
	return addresses, nil
}

// maskValues replaces each byte of the marked values, and of their markers, with valueMark.
func maskValues(marked string) string {
	masked := []byte(marked)
	inValue := false
	for i, c := range masked {
		if inValue || c == valueStart[0] {
			masked[i] = valueMark[0]
			inValue = c != valueEnd[0]
		}
	}
	return string(masked)
}

// endsAddress reports whether item is a whole item of a list that continues with rest. Both are masked.
func endsAddress(item, rest string) bool {
	if rest == "" {
		return true
	}
	if rest[0] != ',' && rest[0] != ';' {
		return false
	}
	item = strings.TrimSpace(item)
	if strings.Trim(item, valueMark) == "" {
		return item == "" || unnamedAddresses.MatchString(rest)
	}
	inQuotes := (strings.Count(item, `"`)-strings.Count(item, `\"`))%2 == 1
	return !inQuotes && wholeAddress.MatchString(item)
}
