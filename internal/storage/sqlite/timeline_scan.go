package sqlite

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
)

// scanKeys reads the rows that belong to some keys, which must be sorted and distinct. It scans while the rows belong to
// those keys, and seeks when one does not. Neighboring keys therefore share a statement, as do keys without rows, and no
// key costs more than one statement and one extra row.
type scanKeys[K any] struct {
	keys []K
	// compare compares a row's first column with a key, and argument converts a key for a statement.
	compare  func(row, K) int
	argument func(K) any
}

var errOtherKey = errors.New("the row belongs to another key")

// forEachRow calls each for the rows of the keys. The query must be ordered by its first column. Its last two
// parameters, which follow args, are the lowest and highest value of that column.
func (s scanKeys[K]) forEachRow(reader *timelineReader, query string, each func(K, row) error, args ...any) error {
	for i := 0; i < len(s.keys); {
		// Each receipt reads a single key, so that case avoids allocations.
		lowest := s.argument(s.keys[i])
		highest := lowest
		if last := len(s.keys) - 1; i < last {
			highest = s.argument(s.keys[last])
		}
		bound := append(append(make([]any, 0, 3), args...), lowest, highest)
		err := reader.conn.forEachRow(query, func(r row) error {
			if reader.yielder != nil {
				reader.yielder.yieldIfDue()
			}
			for s.compare(r, s.keys[i]) > 0 {
				i++
			}
			if s.compare(r, s.keys[i]) < 0 {
				return errOtherKey
			}
			return each(s.keys[i], r)
		}, bound...)
		if !errors.Is(err, errOtherKey) {
			return err
		}
	}
	return nil
}

// scanByID is for the tables that are keyed by nid.
func scanByID(timelines []*timeline) scanKeys[*timeline] {
	sorted := slices.Clone(timelines)
	slices.SortFunc(sorted, func(a, b *timeline) int { return bytes.Compare(a.id[:], b.id[:]) })
	for _, t := range sorted {
		t.idArgument = t.id[:]
	}
	return scanKeys[*timeline]{
		keys:     sorted,
		compare:  func(r row, t *timeline) int { return bytes.Compare(r.bytes(0), t.id[:]) },
		argument: func(t *timeline) any { return t.idArgument },
	}
}

// scanByNumber is for the tables that are keyed by a row number. It sorts keys.
func scanByNumber[K any](keys []K, number func(K) int64) scanKeys[K] {
	slices.SortFunc(keys, func(a, b K) int { return cmp.Compare(number(a), number(b)) })
	return scanKeys[K]{
		keys:     keys,
		compare:  func(r row, k K) int { return cmp.Compare(r.int(0), number(k)) },
		argument: func(k K) any { return number(k) },
	}
}
