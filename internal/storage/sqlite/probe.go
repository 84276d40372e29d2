package sqlite

import (
	"context"
)

// probeBytes is the size of a probe's write, about that of a notification with a few deliveries.
const probeBytes = 16 << 10

// Probe checks that the file is writable by committing a notification-sized row to a dedicated table. The commit is not
// included in [Ledger.Commits].
func (l *Ledger) Probe(ctx context.Context) error {
	// SQLite does not compress, so zeros take as many pages as real data.
	const (
		write  = `INSERT INTO probe (n, filler) VALUES ((SELECT coalesce(max(n), 0) + 1 FROM probe), zeroblob(?))`
		forget = `DELETE FROM probe WHERE n < (SELECT max(n) FROM probe)`
	)
	return l.writeUncounted(ctx, "check that the ledger is writable", func(w *writer) error {
		if _, err := w.exec(write, int64(probeBytes)); err != nil {
			return err
		}
		_, err := w.exec(forget)
		return err
	})
}
