package addresslist

import (
	"bufio"
	"strings"
)

// maxPastedLine limits the memory for one line of a pasted list. It has room for a million addresses.
const maxPastedLine = 64 << 20

func (t *text) scanLines() *bufio.Scanner {
	lines := bufio.NewScanner(t.open())
	lines.Buffer(nil, maxPastedLine)
	return lines
}

// isPastedList reports whether t is a list pasted from an email client: one line of
// addresses, possibly wrapped after its separators.
func (r *Reader) isPastedList(t *text) bool {
	var first string
	var filledLines, addresses int
	var continues, hasEnded bool
	lines := t.scanLines()
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" {
			hasEnded = filledLines > 0
			continue
		}
		if hasEnded {
			return false
		}
		filledLines++
		continues = strings.HasSuffix(line, ",") || strings.HasSuffix(line, ";")
		hasEnded = !continues
		entries := Split(line)
		for _, entry := range entries {
			if first == "" {
				first = entry
			}
			if GuessChannel(entry) == "" || GuessChannel(entry) != GuessChannel(first) {
				return false
			}
		}
		addresses += r.countAddresses(entries)
	}
	// A table can end each of its lines with a separator, including the last.
	isTable := continues && filledLines > 1
	return lines.Err() == nil && addresses > 1 && !isTable
}

// readPastedList reads a list pasted from an email client.
func (r *Reader) readPastedList(t *text) *List {
	list := r.newList(t, "each line", func(yield func(int, string) bool) {
		lines := t.scanLines()
		for line := 1; lines.Scan(); line++ {
			for _, entry := range Split(lines.Text()) {
				if !yield(line, entry) {
					return
				}
			}
		}
	})
	for line, entry := range list.cells {
		for _, err := range r.addCell(list, entry) {
			list.AddProblem(line, "%q: %v", entry, err)
		}
	}
	return list
}
