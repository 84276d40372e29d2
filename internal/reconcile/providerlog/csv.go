package providerlog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/fieldname"
	"github.com/notifier/notifier/internal/text/table"
)

// csvColumns holds the position of each mapped column in a CSV file.
type csvColumns map[string]int

// locateColumns finds the mapped columns in a header row. It fails if a required one is missing.
func (m *mapping) locateColumns(header []string) (csvColumns, error) {
	index := csvColumns{}
	var missing []string
	for _, f := range fields {
		found := m.columns[f] == nil || slices.Contains(m.optional, f)
		for _, column := range m.columns[f] {
			i := slices.Index(header, column)
			if i < 0 {
				i = slices.IndexFunc(header, func(name string) bool { return fieldname.Fold(name) == fieldname.Fold(column) })
			}
			if i >= 0 {
				index[column], found = i, true
			}
		}
		if !found {
			missing = append(missing, m.quoteColumnNames(f))
		}
	}
	if missing != nil {
		return nil, fmt.Errorf("the CSV header has no column %s; check -format or -columns", strings.Join(missing, " and no column "))
	}
	return index, nil
}

func (m *mapping) findHeader(r *table.Reader) (index csvColumns, err error) {
	_, err = r.FindHeader(func(header []string) (err error) {
		index, err = m.locateColumns(header)
		return err
	})
	return index, err
}

func (m *mapping) readCSV(r *table.Reader, visit func(Entry) error) error {
	index, err := m.findHeader(r)
	if err != nil {
		return err
	}
	for row := range r.Rows {
		e := Entry{Line: row.Line, Err: row.Err}
		if e.Err == nil {
			e.Records, e.Err = m.convertRow(&row, index, len(r.Header))
		}
		if err := visit(e); err != nil {
			return err
		}
	}
	return r.Err()
}

func (m *mapping) convertRow(row *table.Row, index csvColumns, width int) ([]Record, error) {
	malformed := len(row.Filled()) > width
	for _, i := range index {
		malformed = malformed || i >= len(row.Cells)
	}
	if malformed {
		return nil, fmt.Errorf("the header has %d columns, but the row has %d", width, len(row.Cells))
	}
	return m.convert(func(column string) string {
		if i, ok := index[column]; ok {
			return row.Cells[i]
		}
		return ""
	})
}
