package sqlite

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// storeEntityVersion records notification id as the latest update of its entity if it takes the place of the current one,
// and reports whether it did. The other of the two is listed as replaced.
func (w *writer) storeEntityVersion(in *ledger.Intent, id notifier.ID) (isNewest bool, err error) {
	const (
		insert = `INSERT INTO entity (digest, version, nid) VALUES (?, ?, ?) ON CONFLICT (digest) DO NOTHING`
		find   = `SELECT version, nid, replaced FROM entity WHERE digest = ?`
		update = `UPDATE entity SET version = ?, nid = ?, replaced = ? WHERE digest = ?`
	)
	if inserted, err := w.exec(insert, in.Entity[:], in.Version, id[:]); err != nil || inserted > 0 {
		return true, err
	}
	r, err := w.queryRow(find, in.Entity[:])
	if r == nil {
		return false, errOrMissing(err)
	}
	newest := ledger.EntityVersion{Version: r.int(0), ID: idFromBytes(r.bytes(1))}
	replaced := ledger.EntityVersion{Version: in.Version, ID: id}
	if isNewest, err = w.supersedes(in, newest); err != nil {
		return false, err
	}
	if isNewest {
		newest, replaced = replaced, newest
	}
	_, err = w.exec(update, newest.Version, newest.ID[:], ledger.AddReplaced(r.bytes(2), replaced), in.Entity[:])
	return isNewest, err
}

// supersedes reports whether an intent takes the place of its entity's current notification. With an equal version, it
// does so only if it is a cancellation, or if the current notification had no effect.
func (w *writer) supersedes(in *ledger.Intent, current ledger.EntityVersion) (bool, error) {
	if in.Version != current.Version || in.IsCancellation() {
		return in.Version >= current.Version, nil
	}
	holder, err := w.loadNotification(current.ID)
	return err == nil && holder.Correctable(), err
}

// endCancellation ends the delivery of a cancellation that this commit has queued.
func (w *writer) endCancellation(in *ledger.Intent, id notifier.ID, isNewest bool) error {
	if err := w.addChange(&journal.Change{Versions: []journal.Version{{Entity: in.Entity[:], Number: in.Version, Cancels: true}}}); err != nil {
		return err
	}
	h, err := w.findQueueRow(notifier.DeliveryID{Notification: id})
	if h == nil {
		return errOrMissing(err)
	}
	if isNewest {
		return w.endDelivery(h, ledger.ClosedCancel, notifier.StateCancelled, notifier.ReasonCaller)
	}
	return w.endDelivery(h, ledger.ClosedCancel, notifier.StateSuppressed, notifier.ReasonStale)
}

// EntityVersions returns the recent versions of each entity whose newest notification is among ids.
func (l *Ledger) EntityVersions(ctx context.Context, ids []notifier.ID) ([][]ledger.EntityVersion, error) {
	const find = `SELECT e.version, e.nid, e.replaced FROM json_each(?) s CROSS JOIN entity e ON e.nid = unhex(s.value)`
	wanted := make([]string, len(ids))
	for i, id := range ids {
		wanted[i] = hex.EncodeToString(id[:])
	}
	list, _ := json.Marshal(wanted) // strings always encode
	return queryAll(ctx, l.reads, "read entity versions", find, func(all *[]ledger.EntityVersion, scan func(...any) error) error {
		var version int64
		var nid, replaced []byte
		err := scan(&version, &nid, &replaced)
		*all = ledger.EntityVersions(ledger.EntityVersion{Version: version, ID: idFromBytes(nid)}, replaced)
		return err
	}, string(list))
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
