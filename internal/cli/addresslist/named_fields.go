package addresslist

import (
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// namedAddresses holds the values of one record that have an address in a field that -column names.
type namedAddresses struct {
	// exact holds the folded addresses at the exact path, and nested the values at longer paths.
	exact  []string
	nested []jsonValue
}

// readNamedFields reads the JSON fields whose paths end with -column, because joined exports can have the address at
// different depths. It skips a nested field such as owner.email if any record has another address at the exact path.
func (r *Reader) readNamedFields(t *text, fields map[string]bool) (*List, error) {
	selected := maps.Clone(fields)
	r.visitNamedAddresses(t, fields, func(record *namedAddresses) {
		isOther := func(address string) bool { return !slices.Contains(record.exact, address) }
		for _, v := range record.nested {
			if record.exact != nil && slices.ContainsFunc(r.foldEntries(v.text), isOther) {
				delete(selected, v.field)
			}
		}
	})
	list, err := r.readFields(t, selected)
	if err != nil {
		return nil, err
	}
	// A record's only address may be an opt-out, so skipping it fails the command.
	r.visitNamedAddresses(t, fields, func(record *namedAddresses) {
		for _, v := range record.nested {
			if record.exact == nil && !selected[v.field] && !list.seen.has(v.text) {
				list.AddProblem(v.line, "%q in field %q was not imported; to suppress it, move it to field %q", v.text, v.field, r.Column)
			}
		}
	})
	return list, nil
}

// visitNamedAddresses calls visit at the end of each record that has an address in one of the fields.
func (r *Reader) visitNamedAddresses(t *text, fields map[string]bool, visit func(*namedAddresses)) {
	open := map[int]*namedAddresses{}
	endRecord := func(id int) {
		if record := open[id]; record != nil {
			visit(record)
			delete(open, id)
		}
	}
	for v := range t.jsonValues(endRecord) {
		if !fields[v.field] || !r.hasAddress(v.text) {
			continue
		}
		if open[v.record] == nil {
			open[v.record] = &namedAddresses{}
		}
		record := open[v.record]
		if strings.EqualFold(v.field, r.Column) {
			record.exact = append(record.exact, r.foldEntries(v.text)...)
		} else {
			record.nested = append(record.nested, v)
		}
	}
}

// foldEntries returns the entries of a cell in the form in which addresses are compared.
func (r *Reader) foldEntries(cell string) (folded []string) {
	for _, entry := range r.splitCell(cell) {
		folded = append(folded, notifier.Folded(entry))
	}
	return folded
}
