package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier/internal/storage/transfer"
)

// progressRows is the number of rows between progress reports within a table.
const progressRows = 100_000

// copyTables replaces the ledger's contents and ID.
func (m *importer) copyTables(ctx context.Context, tx pgx.Tx) error {
	const (
		// Idle nodes leave rows such as lanes and feeds. The partitioned tables are empty.
		clear   = `SELECT format('DELETE FROM %s', oid::regclass) FROM pg_class WHERE oid = ANY ($1::text[]::regclass[]) AND relkind = 'r'`
		advance = `SELECT format('SELECT setval(%L, max(%I)) FROM %s', pg_get_serial_sequence(attrelid::regclass::text, attname), attname, attrelid::regclass)
			FROM pg_attribute WHERE attrelid = ANY ($1::text[]::regclass[]) AND attidentity <> ''`
	)
	tables := m.source.Tables()
	if err := execGenerated(ctx, tx, clear, append(tables, "flow")); err != nil {
		return fmt.Errorf("clear the ledger: %w", err)
	}
	for _, table := range tables {
		if err := m.source.Read(ctx, table, func(rows transfer.Rows) error { return m.copyRows(ctx, tx, table, rows) }); err != nil {
			return fmt.Errorf("copy to %s: %w", table, err)
		}
	}
	if err := execGenerated(ctx, tx, advance, tables); err != nil {
		return fmt.Errorf("advance the sequences: %w", err)
	}
	_, err := tx.Exec(ctx, `UPDATE meta SET ledger_id = $1`, m.move.LedgerID)
	return err
}

// execGenerated runs the statements that a query returns for the tables.
func execGenerated(ctx context.Context, tx pgx.Tx, query string, tables []string) error {
	rows, _ := tx.Query(ctx, query, tables) // CollectRows returns the error
	statements, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err == nil {
		_, err = tx.Exec(ctx, strings.Join(statements, ";"))
	}
	return err
}

func (m *importer) copyRows(ctx context.Context, tx pgx.Tx, table string, rows transfer.Rows) error {
	const describe = `SELECT attname::text, atttypid, attnotnull FROM pg_attribute WHERE attrelid = $1::text::regclass`
	all, err := queryRows[importedColumn](ctx, tx, describe, table)
	if err != nil {
		return err
	}
	columns := make([]importedColumn, len(rows.Columns))
	for i, name := range rows.Columns {
		at := slices.IndexFunc(all, func(c importedColumn) bool { return c.Name == name })
		if at < 0 {
			return fmt.Errorf("the SQLite column %s does not exist in Postgres", name)
		}
		columns[i] = all[at]
	}
	var read int64
	copied, err := tx.CopyFrom(ctx, pgx.Identifier{table}, rows.Columns, pgx.CopyFromFunc(func() ([]any, error) {
		values, err := rows.Next()
		if values == nil || err != nil {
			return nil, err
		}
		if read > 0 && read%progressRows == 0 {
			m.Progress(table, read)
		}
		read++
		for i, v := range values {
			values[i] = columns[i].convert(table, v)
		}
		return values, nil
	}))
	if err == nil && copied > 0 {
		m.Progress(table, copied)
	}
	return err
}

type importedColumn struct {
	Name    string
	Type    uint32
	NotNull bool
}

// convert returns the stored form of a value from transfer.Rows.
func (c *importedColumn) convert(table string, value any) any {
	switch v := value.(type) {
	case int64:
		switch {
		case c.Type == pgtype.BoolOID:
			return v != 0
		case c.Type != pgtype.TimestamptzOID:
			return value
		case v == transfer.Never:
			return zeroToInfinity(time.Time{})
		case v == 0 && !c.NotNull:
			return nil
		}
		return time.UnixMicro(v)
	case []byte:
		if c.Type == pgtype.UUIDOID && len(v) == 16 {
			return [16]byte(v)
		} else if v == nil {
			return []byte{} // not NULL
		}
	case string:
		switch {
		case table == "delivery" && c.Name == "address":
			return repackAddress(v)
		case table == "delivery" && c.Type == pgtype.ByteaOID:
			return packString(v)
		}
		return sanitizeText(v)
	}
	return value
}

// repackAddress packs an address that is encoded as JSON. A corrupt one stays unreadable, and fails only its delivery.
func repackAddress(encoded string) []byte {
	if a, err := unpackAddress([]byte(encoded)); err == nil && encoded[0] == packedJSON {
		if packed, err := packAddress(a); err == nil {
			return packed
		}
	}
	return []byte{}
}
