package postgres

import (
	"context"
	"fmt"
)

// MarksSince implements ledger.Marker.
func (l *Ledger) MarksSince(ctx context.Context, was string) (n int64, err error) {
	const read = `SELECT coalesce(max(m.n - $2::bigint), 0) FROM mark m
		WHERE ` + knowsMarkSQL + ` AND $2 > 0 AND ` + rewindResumedSQL + ` = $1`
	old, err := parseMark(was)
	if err != nil {
		return 0, err
	}
	if err := l.hot.QueryRow(ctx, read, old.resumed, old.n, old.token, recentMarks).Scan(&n); err != nil {
		return 0, fmt.Errorf("count the marks since %s: %w", was, err)
	}
	return n, nil
}

// MarkPrecedes implements ledger.Marker. It returns false if a mark is empty or malformed.
func (*Ledger) MarkPrecedes(a, b string) bool {
	first, _ := parseMark(a) // an error yields the zero mark
	second, _ := parseMark(b)
	return first.resumed == second.resumed && first.n > 0 && first.n < second.n
}
