package sqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// Fragments of statements about the finished notification whose ID is ?1.
const (
	itsNumber     = `(SELECT ` + parentSQL + ` FROM outcome WHERE nid = ?1 LIMIT 1)`
	itsDeliveries = `(SELECT d FROM outcome WHERE nid = ?1)`
	// noProviderText clears the provider's response. It keeps provider_id, by which receipts are matched, unless the ID
	// is a URL, which may contain the address.
	noProviderText = `provider_status = '', provider_id = iif(instr(provider_id, '://'), '', provider_id)`
)

// Erase hides the idempotency key and removes the recipient, addresses, content and provider responses of finished
// notifications, and returns the unfinished ones.
func (l *Ledger) Erase(ctx context.Context, ids []notifier.ID, by string) (unfinished []notifier.ID, err error) {
	for len(ids) > 0 {
		var kept, rest []notifier.ID
		err := l.write(ctx, "erase notifications", func(w *writer) (err error) {
			if kept, rest, err = w.eraseBatch(ids, w.eraseNotification); err != nil {
				return err
			}
			return w.addChange(journal.Erased(ids[:len(ids)-len(rest)], kept, by))
		})
		if err != nil {
			return nil, err
		}
		unfinished = append(unfinished, kept...)
		ids = rest
	}
	return unfinished, nil
}

// eraseBatch calls erase for finished notifications until it has overwritten retentionBytes of attachments, because other
// writes wait for its commit. rest lists the notifications that it did not visit.
func (w *writer) eraseBatch(ids []notifier.ID, erase func(notifier.ID) error) (unfinished, rest []notifier.ID, err error) {
	const inspect = `SELECT EXISTS (SELECT 1 FROM queue WHERE nid = ?1), (SELECT length(data) FROM attachment WHERE nid = ?1)`
	var overwritten int64
	for i, id := range ids {
		if overwritten > retentionBytes {
			return unfinished, ids[i:], nil
		}
		r, err := w.queryRow(inspect, id[:])
		if err != nil {
			return nil, nil, err
		}
		if r.int(0) != 0 {
			unfinished = append(unfinished, id)
			continue
		}
		overwritten += r.int(1)
		if err := erase(id); err != nil {
			return nil, nil, err
		}
	}
	return unfinished, nil, nil
}

func (w *writer) eraseNotification(id notifier.ID) error {
	if err := w.eraseContent(id); err != nil {
		return err
	}
	return w.execForNotification(id,
		`UPDATE notification SET recipient = '', label = '' WHERE n = `+itsNumber,
		`UPDATE delivery SET address = '{"value":""}', collapse_id = '' WHERE d IN `+itsDeliveries,
		`UPDATE outcome SET `+noProviderText+` WHERE nid = ?1`,
		`UPDATE attempt SET `+noProviderText+` WHERE nid = ?1`,
		`UPDATE evidence SET `+noProviderText+`, why = '' WHERE nid = ?1`,
		`DELETE FROM receipt WHERE nid = ?1`,
	)
}

func (w *writer) eraseContent(id notifier.ID) error {
	return w.execForNotification(id,
		`UPDATE delivery SET content = NULL, dictionary = NULL WHERE content IS NOT NULL AND d IN `+itsDeliveries,
		`DELETE FROM attachment WHERE nid = ?1`,
	)
}

// execForNotification runs statements whose only parameter is a notification's ID.
func (w *writer) execForNotification(id notifier.ID, statements ...string) error {
	for _, statement := range statements {
		if _, err := w.exec(statement, id[:]); err != nil {
			return err
		}
	}
	return nil
}

const (
	// scrubInterval is the time between the attempts of Scrub.
	scrubInterval = 50 * time.Millisecond
	// Short reads can overlap without end. After scrubTries attempts that only such reads have prevented, the next one
	// blocks writes for up to scrubWait, so that the readers can finish.
	scrubTries = 10
	scrubWait  = 100 * time.Millisecond
)

// Scrub empties the write-ahead log, which holds copies of erased data. It retries until no
// reader needs the log or ctx ends, unless that reader is Litestream, which never finishes.
func (l *Ledger) Scrub(ctx context.Context) error {
	var pace scrubPace
	for wait := time.Duration(0); ; {
		done, copied, err := l.truncateLog(ctx, wait)
		if err != nil || done {
			return err
		}
		switch {
		case !l.isReplicated(ctx):
			wait = pace.nextWait(copied)
		case wait == 0:
			wait = scrubWait // Litestream may be stopped, and the reader another one
		default:
			return transfer.ErrReplicated
		}
		select {
		case <-time.After(scrubInterval):
		case <-ctx.Done():
			return &notifier.Error{Code: notifier.CodeLedgerUnavailable,
				Message: "the records are erased, but a reader such as a backup is keeping copies in the write-ahead log; retry when it has finished"}
		}
	}
}

// scrubPace decides which attempts of Scrub may block writes.
type scrubPace struct {
	copied int64
	tries  int
}

// nextWait returns how long the next attempt may wait for readers. copied is the result of the last one. If that is
// unchanged, a long read such as a backup holds the log, and waiting for it would only delay sends.
func (p *scrubPace) nextWait(copied int64) time.Duration {
	if copied == p.copied {
		return 0
	}
	p.copied = copied
	p.tries++
	if p.tries%scrubTries != 0 {
		return 0
	}
	return scrubWait
}

// truncateLog tries to empty the write-ahead log, and blocks writes while it waits for readers. If it is not done,
// copied is how far the oldest reader allowed the log to be copied to the database.
func (l *Ledger) truncateLog(ctx context.Context, wait time.Duration) (done bool, copied int64, err error) {
	var result row
	err = l.submitAndWait(ctx, l.direct, func(w *writer) (err error) {
		if err = w.setBusyTimeout(wait); err == nil {
			result, err = w.queryRow(`PRAGMA wal_checkpoint(TRUNCATE)`)
		}
		return errors.Join(err, w.setBusyTimeout(busyTimeout))
	})
	if err != nil {
		return false, 0, err
	}
	return result.int(0) == 0, result.int(2), nil
}

// isReplicated reports whether the ledger is known to have the table that Litestream adds to each database.
func (l *Ledger) isReplicated(ctx context.Context) bool {
	const find = `SELECT 1 FROM sqlite_schema WHERE name = '_litestream_seq'`
	return l.reads.QueryRowContext(ctx, find).Scan(new(int)) == nil
}

func (w *writer) setBusyTimeout(d time.Duration) error {
	return w.execScript(fmt.Sprintf("PRAGMA busy_timeout(%d)", d.Milliseconds()))
}
