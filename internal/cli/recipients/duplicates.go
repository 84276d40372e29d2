package recipients

import (
	"fmt"
	"hash/maphash"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// Duplicates finds the rows that repeat a recipient. It keeps only hashes, because a file can
// have millions of rows.
type Duplicates struct {
	seed  maphash.Seed
	first map[uint64]firstRow
}

type firstRow struct{ line, addresses, data uint32 }

// NewDuplicates returns a Duplicates that has seen no rows.
func NewDuplicates() *Duplicates {
	return &Duplicates{seed: maphash.MakeSeed(), first: map[uint64]firstRow{}}
}

// Check reports whether an earlier row has the same recipient. Only the earlier row is sent, so Check
// also returns an error if the two rows have different addresses or variables.
func (d *Duplicates) Check(row *Row) (duplicate bool, err error) {
	id, this := d.hashRow(row)
	switch first, ok := d.first[id]; {
	case !ok:
		return false, nil
	case first.addresses != this.addresses:
		return true, fmt.Errorf("line %d has the same recipient, so the addresses on this line get no message; list all of a recipient's addresses in one row, as in {a,b}", first.line)
	case first.data != this.data:
		return true, fmt.Errorf("line %d has the same recipient with different data, so this line is not sent", first.line)
	}
	return true, nil
}

// Add records row as the first one for its recipient.
func (d *Duplicates) Add(row *Row) {
	id, this := d.hashRow(row)
	d.first[id] = this
}

func (d *Duplicates) hashRow(row *Row) (id uint64, hashes firstRow) {
	r := row.recipient
	hash := func(values ...any) uint64 { return maphash.String(d.seed, fmt.Sprintln(values...)) }
	hashes = firstRow{line: uint32(row.Line), data: uint32(hash(r.data))}
	for channel, addresses := range r.to {
		for _, address := range addresses {
			fields, _ := address.(map[string]any)
			value, _ := fields[channeltable.Rows[notifier.Channel(channel)].Address.Value].(string)
			hashes.addresses += uint32(hash(channel, notifier.Folded(value))) // a sum ignores the order
		}
	}
	return hash(r.id()), hashes
}
