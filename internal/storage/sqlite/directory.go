package sqlite

import (
	"context"
	"fmt"
	"math"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// directoryBuffer buffers the newest segment (ledger.Stretch) of the directory, the search index of recipients and
// addresses. Accept fills it, because reading notifications back to index them would add 50% to the cost of accepting
// them. Entries from rolled-back transactions are harmless.
type directoryBuffer struct {
	open ledger.Stretch
	// notifications counts the notifications in the open segment.
	notifications int
	// closed is the segment that is being written to the database, or nil.
	closed *ledger.Stretch
}

// startNotification counts a notification. If the open segment is empty, the segment starts at id's time.
func (l *directoryBuffer) startNotification(id notifier.ID) {
	if l.notifications == 0 {
		l.open = ledger.Stretch{From: id.Time().UnixMilli()}
	}
	l.notifications++
}

// flushDirectory writes the buffered segment of the search index to the database once it is full.
func (l *Ledger) flushDirectory(ctx context.Context) error {
	written := false
	err := l.writeAndWait(ctx, func(w *writer) (err error) {
		written, err = w.writeStretch()
		return err
	})
	if err == nil && written {
		// Keep the segment in memory until its write has committed.
		err = l.writeAndWait(ctx, func(w *writer) error {
			w.directory.closed = nil
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("update search index: %w", err)
	}
	return nil
}

func (w *writer) writeStretch() (written bool, err error) {
	const insert = `INSERT INTO directory (page, since, until, entries) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING`
	l := &w.directory
	if l.closed == nil {
		if !l.open.Full(l.notifications, w.now) {
			return false, nil
		}
		closed := l.open
		closed.To = w.ids.nextMillisecond()
		l.closed, l.notifications = &closed, 0
	}
	for i, entries := range l.closed.Pages {
		if _, err := w.exec(insert, int64(i), l.closed.From, l.closed.To, append([]byte{}, entries...)); err != nil {
			return false, err
		}
	}
	return true, nil
}

// directoryRangeSQL selects the time range, in Unix milliseconds, that the search index covers.
const directoryRangeSQL = `SELECT (SELECT since FROM directory WHERE page = 0 ORDER BY since LIMIT 1), (SELECT until FROM directory WHERE page = 0 ORDER BY since DESC LIMIT 1)`

// numberSQL selects the row number of the first notification at or after an ID, or a default. Row
// numbers increase with IDs, but only queue and outcome are indexed by ID.
const numberSQL = `SELECT min(coalesce((SELECT ` + parentSQL + ` FROM queue WHERE nid >= ? ORDER BY nid, ordinal LIMIT 1), ?),
	coalesce((SELECT ` + parentSQL + ` FROM outcome WHERE nid >= ? ORDER BY nid, ordinal LIMIT 1), ?))`

// loadDirectoryBuffer rebuilds the buffered segment of the search index from the notifications that follow the last
// stored segment. Notifications that predate the index are not added; searches scan them.
func (w *writer) loadDirectoryBuffer() error {
	const (
		begin = `INSERT INTO directory (page, since, until, entries) SELECT 0, ?, ?, x'' WHERE NOT EXISTS (SELECT 1 FROM directory WHERE page = 0)`
		read  = `SELECT n.nid, n.tenant, n.recipient, d.address, n.type FROM notification n CROSS JOIN delivery d ON d.d >= n.n AND d.d < n.n + n.deliveries
			WHERE n.n >= ? ORDER BY n.n`
	)
	first := int64(0)
	if w.ids.ms > 0 {
		first = w.ids.ms + 1
	}
	if _, err := w.exec(begin, first, first); err != nil {
		return err
	}
	r, err := w.queryRow(directoryRangeSQL)
	if err != nil {
		return err
	}
	end := ledger.Lowest(r.int(1))
	if r, err = w.queryRow(numberSQL, end[:], int64(math.MaxInt64), end[:], int64(math.MaxInt64)); err != nil {
		return err
	}
	return w.forEachRow(read, func(r row) error {
		id := idFromBytes(r.bytes(0))
		w.directory.startNotification(id)
		w.directory.open.AddType(id, r.str(1), r.str(4))
		w.directory.open.Add(id, r.str(1), r.str(2), addressOrZero(r.str(3)).Value)
		return nil
	}, r.int(0))
}
