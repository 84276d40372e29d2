package addresslist

import (
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// readNamedFields reads the JSON fields whose paths end with -column, because joined exports can have the address at
// different depths. It skips a nested field such as owner.email if any record has another address at the exact path.
func (r *Reader) readNamedFields(text []byte, fields map[string]bool) (*List, error) {
	exact := map[int][]string{} // the addresses at the exact path, by record
	var nested []jsonValue
	err := r.walkJSON(text, func(v jsonValue) {
		if !fields[v.field] || !r.hasAddress(v.text) {
			return
		}
		if strings.EqualFold(v.field, r.Column) {
			exact[v.record] = append(exact[v.record], r.foldEntries(v.text)...)
		} else {
			nested = append(nested, v)
		}
	})
	if err != nil {
		return nil, err
	}
	selected := maps.Clone(fields)
	for _, v := range nested {
		own := exact[v.record]
		isOther := func(address string) bool { return !slices.Contains(own, address) }
		if own != nil && slices.ContainsFunc(r.foldEntries(v.text), isOther) {
			delete(selected, v.field)
		}
	}
	list, err := r.readFields(text, selected)
	if err != nil {
		return nil, err
	}
	// A record's only address may be an opt-out, so skipping it fails the command.
	for _, v := range nested {
		isOnlyAddress := exact[v.record] == nil
		if isOnlyAddress && !selected[v.field] && !list.seen[notifier.Folded(v.text)] {
			list.addProblem(v.line, "%q in field %q was not imported; to suppress it, move it to field %q", v.text, v.field, r.Column)
		}
	}
	return list, nil
}

// foldEntries returns the entries of a cell in the form in which addresses are compared.
func (r *Reader) foldEntries(cell string) (folded []string) {
	for _, entry := range r.splitCell(cell) {
		folded = append(folded, notifier.Folded(entry))
	}
	return folded
}
