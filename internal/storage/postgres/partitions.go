package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
)

// History tables are partitioned by day. If IDs are only passed as arguments, Postgres locks every
// partition before it prunes them, which costs more than the read. Statements therefore contain the
// day as a literal, written "nid BETWEEN $day". Each connection plans them once a day and opens only
// that day's partitions.
//
// The plan is made while the partitions are nearly empty, so a join on several IDs would become a full
// scan. OFFSET 0 in a subquery, or nid = ANY, forces one index lookup per ID.

// idDay returns the UTC day on which an ID was generated, in days since the Unix epoch.
func idDay(id notifier.ID) int64 { return id.Time().UnixMilli() / dayLength }

const dayLength = int64(24 * time.Hour / time.Millisecond)

// withDayBounds replaces $day in a statement with the range of that day's IDs.
func withDayBounds(text string, day int64) string { return withDayRange(text, day, day) }

func withDayRange(text string, first, last int64) string {
	const latest = 1<<48 - 1 // a client can query any ID, including one with the largest timestamp
	return strings.ReplaceAll(text, "$day", uuidLiteral(first*dayLength, '0')+" AND "+uuidLiteral(min((last+1)*dayLength-1, latest), 'f'))
}

// limitToDays replaces $day in a statement with the days of the IDs that the query candidates returns as nid. It returns ""
// if there are none. Periodic joins use it, because planning one for all partitions takes hundreds of milliseconds.
func (l *Ledger) limitToDays(ctx context.Context, text, candidates string, args ...any) (string, error) {
	var first, last *[16]byte
	statements := new(pgx.Batch)
	statements.Queue(`SELECT set_config('plan_cache_mode', 'force_generic_plan', true)`) // a custom plan could skip no partition
	bounds := statements.Queue(`SELECT min(nid::text COLLATE "C")::uuid, max(nid::text COLLATE "C")::uuid FROM (`+candidates+`) c`, args...)
	bounds.QueryRow(func(row pgx.Row) error { return row.Scan(&first, &last) })
	if err := l.reads.SendBatch(ctx, statements).Close(); err != nil || first == nil {
		return "", err
	}
	return withDayRange(text, idDay(*first), idDay(*last)), nil
}

// uuidLiteral returns an SQL literal for the UUID with the given timestamp, padded with the digit rest.
func uuidLiteral(milliseconds int64, rest byte) string {
	digits := fmt.Sprintf("%012x", milliseconds) + strings.Repeat(string(rest), 20)
	return "'" + digits + "'::uuid"
}

func groupByDay(ids []notifier.DeliveryID) map[int64][]notifier.DeliveryID {
	days := make(map[int64][]notifier.DeliveryID, 1)
	for _, id := range ids {
		day := idDay(id.Notification)
		days[day] = append(days[day], id)
	}
	return days
}

func groupNIDsByDay(nids [][16]byte) map[int64][][16]byte {
	days := make(map[int64][][16]byte, 1)
	for _, nid := range nids {
		days[idDay(nid)] = append(days[idDay(nid)], nid)
	}
	return days
}
