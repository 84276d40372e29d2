package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
)

// An accept holds a shared advisory lock on the hash of each dictionary that it uses, and a deletion needs that lock
// exclusively. A deletion therefore either sees the accept's deliveries, or commits before the accept looks for the
// dictionary, which the accept then inserts again.

// storeDictionaries extends an accept statement, so that it also stores the batch's dictionaries, in an order that
// prevents deadlocks. A batch without any keeps its statement.
func (a *acceptCall) storeDictionaries(statement string, args []any) (string, []any) {
	const store = `
	dictionaries AS (INSERT INTO dictionary (hash, content) SELECT hash, content FROM (
		SELECT *, pg_advisory_xact_lock_shared(hash) FROM unnest($%d::bigint[], $%d::bytea[]) AS s(hash, content) OFFSET 0) locked
		ON CONFLICT DO NOTHING),`
	var hashes []int64
	var contents [][]byte
	for _, d := range compression.DictionariesOf(a.contents) {
		hashes = append(hashes, d.Hash())
		contents = append(contents, d.Stored())
	}
	if len(hashes) == 0 {
		return statement, args
	}
	statement = acceptFacts + fmt.Sprintf(store, len(args)+1, len(args)+2) + strings.TrimPrefix(statement, acceptFacts)
	return statement, append(args, hashes, contents)
}

// decompress returns the content of a delivery, given its columns content and dictionary. The error wraps corrupt.Err,
// unless the dictionary could not be queried.
func (l *Ledger) decompress(ctx context.Context, db querier, content []byte, hash int64) (notifier.Content, error) {
	dictionary, err := l.codec.LoadDictionary(hash, func() (stored []byte, err error) {
		err = db.QueryRow(ctx, `SELECT (SELECT content FROM dictionary WHERE hash = $1)`, hash).Scan(&stored)
		return stored, err
	})
	if err != nil {
		return nil, fmt.Errorf("read a dictionary: %w", err)
	}
	return l.codec.Decompress(compression.Value{Bytes: content, Dictionary: dictionary})
}

// deleteUnusedDictionaries deletes the dictionaries that no content needs. It uses a transaction for each, because looking
// for one dictionary reads an index in every daily partition.
func (l *Ledger) deleteUnusedDictionaries(ctx context.Context) error {
	rows, _ := l.reads.Query(ctx, `SELECT hash FROM dictionary`) // CollectRows returns the error
	hashes, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	for i := 0; i < len(hashes) && err == nil; i++ {
		err = l.deleteDictionaryIfUnused(ctx, hashes[i])
	}
	if err != nil {
		return fmt.Errorf("delete unused dictionaries: %w", err)
	}
	return nil
}

func (l *Ledger) deleteDictionaryIfUnused(ctx context.Context, hash int64) error {
	const (
		unused = `NOT EXISTS (SELECT FROM delivery WHERE dictionary = $1)`
		// Only an unused dictionary is locked, so that accepts rarely wait.
		lock   = `SELECT CASE WHEN ` + unused + ` THEN pg_try_advisory_xact_lock($1) ELSE false END`
		remove = `DELETE FROM dictionary WHERE hash = $1 AND ` + unused
	)
	return l.inTransaction(ctx, func(tx pgx.Tx, _ time.Time) error {
		var locked bool
		if err := tx.QueryRow(ctx, lock, hash).Scan(&locked); err != nil || !locked {
			return err
		}
		// This statement has a new snapshot, which includes every accept that held the lock.
		_, err := tx.Exec(ctx, remove, hash)
		return err
	})
}
