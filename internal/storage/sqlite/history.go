package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// UsedTypes returns the types that the statistics show as used since a time, in any tenant. Each maps to a time just after
// its last email, or to the zero time if it sent none.
func (l *Ledger) UsedTypes(ctx context.Context, since time.Time) (map[string]time.Time, error) {
	const read = `SELECT type, max(minute + span) FILTER (WHERE channel = 'email') FROM tally
		WHERE tenant = ? AND span = ? AND minute >= ? GROUP BY type`
	used := map[string]time.Time{}
	err := queryEachRow(ctx, l.reads, read, func(scan func(...any) error) error {
		var typ string
		var minute sql.NullInt64
		err := scan(&typ, &minute)
		used[typ] = time.Time{}
		if minute.Valid {
			used[typ] = ledger.Minute(minute.Int64)
		}
		return err
	}, tally.Outcomes(tally.AllTenants), ledger.TallySpan(24*60), ledger.MinuteOf(since))
	return used, err
}

// LastEmailHasLink reports whether the last email of a type that was accepted in a period has an unsubscribe link. It reads
// finished deliveries backwards from the period's end, because no index covers their type.
func (l *Ledger) LastEmailHasLink(ctx context.Context, typ string, from, to time.Time) (hasLink bool, err error) {
	const find = `SELECT t.json LIKE '%"unsubscribe":%' FROM outcome o CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + `
		CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane ON lane.id = d.lane CROSS JOIN terms t ON t.id = d.terms
		WHERE o.nid >= ? AND o.nid < ? AND n.type = ? AND lane.channel = 'email' ORDER BY o.nid DESC LIMIT 1`
	first := ledger.Lowest(from.UnixMilli())
	end := ledger.Lowest(to.UnixMilli())
	err = l.reads.QueryRowContext(ctx, find, first[:], end[:], typ).Scan(&hasLink)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return hasLink, err
}

// SuppressedTypes returns the types that any suppression names, active or not. It reads all suppressions.
func (l *Ledger) SuppressedTypes(ctx context.Context) ([]string, error) {
	const read = `SELECT DISTINCT type FROM suppression WHERE tenant <> '' AND type <> ''`
	return queryAll(ctx, l.reads, "list the suppressed types", read, func(typ *string, scan func(...any) error) error { return scan(typ) })
}
