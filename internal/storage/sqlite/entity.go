package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// storeEntityVersion records notification id as the latest update of its entity if it has a higher version. An equal version
// replaces the current notification only if that one had no effect.
func (w *writer) storeEntityVersion(in *ledger.Intent, id notifier.ID) error {
	const (
		upsert = `INSERT INTO entity (digest, version, nid) VALUES (?, ?, ?)
			ON CONFLICT (digest) DO UPDATE SET version = excluded.version, nid = excluded.nid WHERE excluded.version > entity.version`
		equal   = `SELECT nid FROM entity WHERE digest = ? AND version = ?`
		replace = `UPDATE entity SET nid = ? WHERE digest = ?`
	)
	if changed, err := w.exec(upsert, in.Entity[:], in.Version, id[:]); err != nil || changed > 0 {
		return err
	}
	r, err := w.queryRow(equal, in.Entity[:], in.Version)
	if err != nil || r == nil {
		return err
	}
	holder, err := w.loadNotification(idFromBytes(r.bytes(0)))
	if err == nil && holder.Correctable() {
		_, err = w.exec(replace, id[:], in.Entity[:])
	}
	return err
}

// AdmitAll decides which versioned deliveries may be attempted.
func (l *Ledger) AdmitAll(ctx context.Context, all []*notifier.Delivery) ([]notifier.Reason, error) {
	reasons := make([]notifier.Reason, len(all))
	err := l.writeAndWait(ctx, func(w *writer) (err error) {
		for i, d := range all {
			if reasons[i], err = w.admitVersion(d); err != nil {
				return fmt.Errorf("admit %v: %w", d.ID, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return reasons, nil
}

// admitVersion decides about one delivery.
//
// An in-flight delivery blocks the entity's next version only until its lease would have ended, because the worker
// starts no request after that. This holds even if its permit lasts many minutes longer.
func (w *writer) admitVersion(d *notifier.Delivery) (notifier.Reason, error) {
	const (
		busy = `SELECT EXISTS (SELECT 1 FROM queue q CROSS JOIN lane l ON l.id = q.lane
				WHERE q.nid = unhex(e.holders ->> ?) AND q.nid <> e.nid AND q.state <> 'pending' AND l.channel = ?
				AND (q.state = 'leased' OR ? < q.leased_at + (SELECT (t.json ->> 'lease') / 1000
					FROM delivery d CROSS JOIN terms t ON t.id = d.terms WHERE d.d = q.d)))
			FROM entity e WHERE e.nid = ?`
		hold = `UPDATE entity SET holders = json_set(holders, ?, hex(nid)) WHERE nid = ? AND holders ->> ? IS NOT hex(nid)`
	)
	nid, channel := d.ID.Notification[:], string(d.Lane.Channel)
	path := `$."` + channel + `"`
	r, err := w.queryRow(busy, path, channel, toMicros(w.now), nid)
	switch {
	case err != nil || r == nil:
		return notifier.ReasonStale, err
	case r.int(0) != 0:
		return notifier.ReasonEntityBusy, nil
	}
	_, err = w.exec(hold, path, nid, path)
	return notifier.ReasonNone, err
}
