package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
)

// dictionarySQL selects the hash and the stored form of the dictionary of the delivery d, for queries that return few rows.
const dictionarySQL = `coalesce(d.dictionary, 0), (SELECT content FROM dictionary WHERE hash = d.dictionary)`

// storedContent holds the column content and the columns of dictionarySQL.
type storedContent struct {
	content, dictionary []byte
	hash                int64
}

func (l *Ledger) decompress(s storedContent) (notifier.Content, error) {
	dictionary, _ := l.codec.LoadDictionary(s.hash, func() ([]byte, error) { return s.dictionary, nil })
	return l.codec.Decompress(compression.Value{Bytes: s.content, Dictionary: dictionary})
}

// loadDictionary is like [compression.Codec.LoadDictionary].
func loadDictionary(c *conn, codec *compression.Codec, hash int64) (*compression.Dictionary, error) {
	return codec.LoadDictionary(hash, func() ([]byte, error) {
		r, err := c.queryRow(`SELECT content FROM dictionary WHERE hash = ?`, hash)
		if r == nil {
			return nil, err
		}
		return r.bytes(0), nil
	})
}

func (w *writer) storeDictionaries(all []*compression.Dictionary) error {
	for _, d := range all {
		if _, err := w.exec(`INSERT INTO dictionary (hash, content) VALUES (?, ?) ON CONFLICT DO NOTHING`, d.Hash(), d.Stored()); err != nil {
			return fmt.Errorf("store a dictionary: %w", err)
		}
	}
	return nil
}

// deleteUnusedDictionaries deletes some of the dictionaries that no content needs.
func (l *Ledger) deleteUnusedDictionaries(ctx context.Context) (more bool, err error) {
	const (
		batch  = 100
		remove = `DELETE FROM dictionary WHERE hash IN (SELECT hash FROM dictionary
			WHERE NOT EXISTS (SELECT 1 FROM delivery INDEXED BY delivery_dictionary WHERE delivery.dictionary = hash) LIMIT ?)`
	)
	return writeValue(ctx, l, "delete unused dictionaries", func(w *writer) (bool, error) {
		deleted, err := w.exec(remove, int64(batch))
		return deleted == batch, err
	})
}
