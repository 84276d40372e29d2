package sqlite

import "fmt"

// trimSlice is how many idempotency keys one run examines.
const trimSlice = 200

// keyCursor is the position of the scan for expired idempotency keys, which wraps around and advances trimSlice keys
// per run. Accept checks expiry itself, so deletion can be slow and keep_until needs no index.
type keyCursor struct{ tenant, key string }

// deleteExpiredKeys examines the next trimSlice idempotency keys, and deletes the expired ones with no unfinished deliveries.
// more is true if at least a tenth of them had expired, so the next slice is probably worth a commit too.
func (w *writer) deleteExpiredKeys() (more bool, err error) {
	const (
		slice = `SELECT i.tenant, i.key, i.keep_until <= ? AND NOT EXISTS (
				SELECT 1 FROM notification n CROSS JOIN queue q ON q.nid = n.nid WHERE n.n = i.n)
			FROM idem i WHERE (i.tenant, i.key) > (?, ?) ORDER BY i.tenant, i.key LIMIT ?`
		forget = `DELETE FROM idem WHERE tenant = ? AND key = ?`
	)
	var at, over []keyCursor
	err = w.forEachRow(slice, func(r row) error {
		k := keyCursor{r.str(0), r.str(1)}
		at = append(at, k)
		if r.int(2) != 0 {
			over = append(over, k)
		}
		return nil
	}, toMicros(w.now), w.trim.tenant, w.trim.key, int64(trimSlice))
	if err != nil {
		return false, fmt.Errorf("find expired idempotency keys: %w", err)
	}
	for _, k := range over {
		if _, err := w.exec(forget, k.tenant, k.key); err != nil {
			return false, fmt.Errorf("delete expired idempotency key: %w", err)
		}
	}
	w.trim = keyCursor{}
	if len(at) == trimSlice {
		w.trim = at[len(at)-1]
	}
	return len(over) >= trimSlice/10, nil
}
