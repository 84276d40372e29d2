package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// movedVersion is added to the schema version of a ledger that was moved to Postgres. A release that cannot move
// ledgers then rejects the file as too new. Only such a file has the table moved.
const (
	movedVersion = 1_000_000
	movedSQL     = `SELECT destination, ledger_id, finished FROM moved`
)

// export reads a ledger for a move to Postgres.
type export struct{ *Ledger }

// OpenExport opens and locks an existing ledger, in order to move it to Postgres. It is meant for the migrate command.
func OpenExport(ctx context.Context, path string) (transfer.Source, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("open ledger: %w", err)
	} else if info.Size() == 0 { // opening it would write a header, and a server would then accept it
		return nil, fmt.Errorf("open ledger %q: %w", path, errNoLedger)
	}
	l, err := Open(ctx, path, func(s *settings) { s.export = true })
	if err != nil {
		return nil, err
	}
	return export{l}, nil
}

func (e export) Move(ctx context.Context) (transfer.Move, error) { return readMove(ctx, e.reads) }

func readMove(ctx context.Context, db *sql.DB) (m transfer.Move, err error) {
	var version int
	if err := db.QueryRowContext(ctx, `PRAGMA user_version`).Scan(&version); err != nil || version < movedVersion {
		return m, err
	}
	err = db.QueryRowContext(ctx, movedSQL).Scan(&m.Destination, &m.LedgerID, &m.Finished)
	return m, err
}

func (e export) RecordMove(ctx context.Context, m transfer.Move) error {
	const create = `DROP TABLE IF EXISTS moved; CREATE TABLE moved (destination TEXT, ledger_id TEXT, finished INTEGER); PRAGMA user_version = %d`
	return e.write(ctx, "record the move in the SQLite ledger", func(w *writer) error {
		v, err := w.queryRow(`PRAGMA user_version`)
		if err == nil {
			err = w.execScript(fmt.Sprintf(create, movedVersion+v.int(0)%movedVersion))
		}
		if err == nil {
			_, err = w.exec(`INSERT INTO moved VALUES (?, ?, ?)`, m.Destination, m.LedgerID, m.Finished)
		}
		return err
	})
}

func (e export) Days(ctx context.Context) (days []time.Time, err error) {
	const next = `SELECT min(nid) FROM (SELECT min(nid) AS nid FROM outcome WHERE nid >= ?1 UNION ALL SELECT min(nid) FROM queue WHERE nid >= ?1
		UNION ALL SELECT min(nid) FROM evidence WHERE nid >= ?1)`
	for from := ledger.Lowest(0); ; {
		var nid []byte
		if err := e.reads.QueryRowContext(ctx, next, from[:]).Scan(&nid); err != nil || nid == nil {
			return days, err
		}
		day := idFromBytes(nid).Time().UTC().Truncate(24 * time.Hour)
		days, from = append(days, day), ledger.Lowest(day.AddDate(0, 0, 1).UnixMilli())
	}
}

func (e export) Tables() (names []string) {
	for _, t := range exportedTables() {
		names = append(names, t.to)
	}
	return names
}

func (e export) Read(ctx context.Context, table string, use func(transfer.Rows) error) (err error) {
	t := exportedTables()[slices.Index(e.Tables(), table)]
	var selected []string
	err = queryEachRow(ctx, e.reads, `SELECT name FROM pragma_table_info(?)`, func(scan func(...any) error) error {
		var name string
		err := scan(&name)
		if !slices.Contains(strings.Fields(t.except), name) {
			selected = append(selected, `t."`+name+`"`)
		}
		return err
	}, t.from)
	if err != nil {
		return err
	}
	if t.add != "" {
		selected = append(selected, t.add)
	}
	rows, err := e.reads.QueryContext(ctx, `SELECT `+strings.Join(selected, ", ")+` FROM `+t.source())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	columns, err := rows.Columns()
	if err != nil {
		return err
	}
	values, pointers := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		pointers[i] = &values[i]
	}
	return use(transfer.Rows{Columns: columns, Next: func() ([]any, error) {
		if !rows.Next() {
			return nil, rows.Err()
		}
		return values, rows.Scan(pointers...)
	}})
}
