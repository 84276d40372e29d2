package postgres

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// A mark's token records the transaction that wrote it, which is also the xmin of the mark's row. A dump or logical
// replication copies the token but writes the row in another transaction, so the two differ until the next mark.
// Physical replication, freezing, VACUUM FULL and pg_upgrade all keep xmin.
//
// The token is the complement of 31 random bits followed by the low 32 bits of the transaction ID, which are all that
// xmin has. It is therefore negative. Releases up to 0.21.0 wrote positive, random tokens, which prove nothing.
const (
	// newTokenSQL takes the random bits from $5.
	newTokenSQL = `(~(($5::bigint << 32) | (pg_current_xact_id()::text::bigint & 4294967295)))`
	isLoadedSQL = `m.recent[1] < 0 AND ((~m.recent[1]) & 4294967295) <> m.xmin::text::bigint`
)

// isPausedSQL is true while a ledger_rewound pause is active.
const isPausedSQL = `EXISTS (SELECT FROM pause p WHERE p.cause = 'ledger_rewound' AND p.resumed_at IS NULL AND NOT p.released)`

// MarkState implements ledger.Marker. It reads all its results from one snapshot.
func (l *Ledger) MarkState(ctx context.Context, was string) (s ledger.MarkState, err error) {
	const read = `SELECT EXISTS (SELECT FROM mark m WHERE ` + isLoadedSQL + `),
		NOT EXISTS (SELECT FROM mark m WHERE ` + knowsMarkSQL + `),
		EXISTS (SELECT FROM mark m WHERE $3::bigint = ANY (m.recent)),
		` + isPausedSQL
	old, err := parseMark(was)
	if err != nil {
		return s, err
	}
	row := l.hot.QueryRow(ctx, read, old.resumed, old.n, old.token, recentMarks)
	if err := row.Scan(&s.Loaded, &s.LacksMark, &s.IssuedMark, &s.Paused); err != nil {
		return s, fmt.Errorf("check whether the ledger was loaded from a dump: %w", err)
	}
	return s, nil
}
