package postgres

import (
	"bytes"
	"cmp"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// position is where the scans of one lane start, in the indexes of queue and later. While a long transaction such as a
// dump keeps finished rows from vacuum, a scan from the beginning reads all of them. The zero value is the beginning.
type position struct {
	queued  notifier.ID
	waiting waitingKey
}

// waitingKey orders the rows of later within a lane. It includes the ID because a campaign's rows share one due time.
//
// The index later_due holds the ID as uuid_send(nid), which sorts the same. With the column itself, a lookup by ID that
// was planned while the table was empty could keep scanning that whole index.
type waitingKey struct {
	due time.Time
	id  notifier.ID
}

func (k waitingKey) isBefore(other waitingKey) bool {
	return cmp.Or(k.due.Compare(other.due), bytes.Compare(k.id[:], other.id[:])) < 0
}

// positionAt returns the position before the rows that are written from t on.
func positionAt(t time.Time) position {
	return position{queued: ledger.Lowest(t.UnixMilli()), waiting: waitingKey{due: t}}
}

// positionColumns holds lanes and their positions as the arguments of a statement.
type positionColumns struct {
	lane            []int16
	queued, waiting [][16]byte
	due             []time.Time
}

func (c *positionColumns) add(lane int16, p position) {
	c.lane = append(c.lane, lane)
	c.queued = append(c.queued, p.queued)
	c.due = append(c.due, p.waiting.due)
	c.waiting = append(c.waiting, p.waiting.id)
}

// args returns the arguments of a statement that contains positionsSQL.
func (c *positionColumns) args(now *time.Time, more ...any) []any {
	return append([]any{now, c.lane, c.queued, c.due, c.waiting}, more...)
}

// positionsSQL is a select list with a row for each lane of a positionColumns.
const positionsSQL = `unnest($2::smallint[]) AS lane, unnest($3::uuid[]) AS queued, unnest($4::timestamptz[]) AS due, unnest($5::uuid[]) AS waiting`

// zeroIDSQL precedes every notification ID.
const zeroIDSQL = `'00000000000000000000000000000000'::uuid`
