package postgres

import (
	"context"
	"fmt"
)

// Usage holds the data needed to measure the server's resource use.
type Usage struct {
	// Pid is the ID of a server process on the server's host.
	Pid int
	// WAL is the write-ahead log position in bytes.
	WAL int64
}

// Usage returns a server process ID and the WAL position, for benchmarks.
func (l *Ledger) Usage(ctx context.Context) (u Usage, err error) {
	const ask = `SELECT pg_backend_pid(), (pg_current_wal_lsn() - '0/0'::pg_lsn)::bigint`
	if err := l.reads.QueryRow(ctx, ask).Scan(&u.Pid, &u.WAL); err != nil {
		return u, fmt.Errorf("read WAL position: %w", err)
	}
	return u, nil
}
