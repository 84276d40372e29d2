package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// UsedTypes returns the types that the statistics show as used since a time, in any tenant. Each maps to a time just after
// its last email, or to the zero time if it sent none.
func (l *Ledger) UsedTypes(ctx context.Context, since time.Time) (map[string]time.Time, error) {
	const read = `SELECT type, max(minute + span) FILTER (WHERE channel = 'email') FROM tally
		WHERE tenant = $1 AND span = $2 AND minute >= $3 GROUP BY type`
	used := map[string]time.Time{}
	var typ string
	var minute pgtype.Int8
	rows, _ := l.urgentReads.Query(ctx, read, tally.Outcomes(tally.AllTenants), ledger.TallySpan(24*60), max(0, ledger.MinuteOf(since))) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&typ, &minute}, func() error {
		used[typ] = time.Time{}
		if minute.Valid {
			used[typ] = ledger.Minute(minute.Int64)
		}
		return nil
	})
	return used, err
}

// LastEmailHasLink reports whether the last email of a type that was accepted in a period has an unsubscribe link. It reads
// notifications backwards from the period's end, because no index covers their type.
func (l *Ledger) LastEmailHasLink(ctx context.Context, typ string, from, to time.Time) (hasLink bool, err error) {
	const (
		emails = ` FROM delivery d JOIN lane ON lane.id = d.lane JOIN terms t ON t.id = d.terms WHERE d.nid = n.nid AND lane.channel = 'email'`
		find   = `SELECT EXISTS (SELECT 1` + emails + ` AND t.body LIKE '%"unsubscribe":%' OFFSET 0) FROM (
			SELECT n.nid FROM notification n WHERE n.nid >= $2 AND n.nid < $3 AND n.policy = ANY (ARRAY(SELECT id FROM policy WHERE type = $1))
				AND EXISTS (SELECT 1` + emails + ` OFFSET 0) ORDER BY n.nid DESC LIMIT 1) n`
	)
	first := [16]byte(ledger.Lowest(from.UnixMilli()))
	end := [16]byte(ledger.Lowest(to.UnixMilli()))
	err = l.urgentReads.QueryRow(ctx, find, typ, first, end).Scan(&hasLink)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	return hasLink, err
}

// SuppressedTypes returns the types that any suppression names, active or not. It reads all suppressions.
func (l *Ledger) SuppressedTypes(ctx context.Context) ([]string, error) {
	rows, _ := l.urgentReads.Query(ctx, `SELECT DISTINCT type FROM suppression WHERE tenant <> '' AND type <> ''`) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
