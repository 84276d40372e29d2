package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// deliveriesSQL reads the immutable fields of one day's deliveries. It is a separate statement because a
// join from the queue would open every day's partitions.
const deliveriesSQL = `SELECT d.nid, d.ordinal, d.caps, d.address, CASE WHEN $3 THEN d.content END, d.collapse_id, d.effect_key, d.send_at, d.redrive_of,
		coalesce(d.dictionary, 0), n.tenant, n.key, n.policy, n.recipient, n.accepted_at
	FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
	CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.ordinal = s.ordinal AND f.nid BETWEEN $day OFFSET 0) d
	CROSS JOIN LATERAL (SELECT * FROM notification g WHERE g.nid = s.nid AND g.nid BETWEEN $day OFFSET 0) n`

// readDeliveries reads the immutable fields of deliveries, which must exist. It sets Type, but not Terms or Content.
func (l *Ledger) readDeliveries(ctx context.Context, db querier, ids []notifier.DeliveryID) (map[notifier.DeliveryID]fact, error) {
	return l.queryDeliveries(ctx, db, ids, false)
}

// readDeliveriesWithContent is like readDeliveries, but also sets Content.
func (l *Ledger) readDeliveriesWithContent(ctx context.Context, db *pool, ids []notifier.DeliveryID) (map[notifier.DeliveryID]fact, error) {
	out, err := l.readDeliveriesAsStored(ctx, db, ids)
	if err != nil {
		return nil, err
	}
	for id, f := range out {
		f.Content, err = l.decompress(ctx, db, f.Content, f.dictionary)
		if err != nil && !errors.Is(err, corrupt.Err) {
			return nil, fmt.Errorf("read delivery %v: %w", id, err)
		}
		f.unreadable = errors.Join(f.unreadable, err)
		out[id] = f
	}
	return out, nil
}

// readDeliveriesAsStored sets Content to its stored form. If Postgres cannot decompress or reassemble a large value, it
// fails the whole statement. The deliveries are then read one at a time, to find the corrupt ones.
func (l *Ledger) readDeliveriesAsStored(ctx context.Context, db *pool, ids []notifier.DeliveryID) (map[notifier.DeliveryID]fact, error) {
	out, err := l.queryDeliveries(ctx, db, ids, true)
	if sqlState(err) != dataCorrupted {
		return out, err
	}
	if out, err = l.readDeliveries(ctx, db, ids); err != nil {
		return nil, err
	}
	for id, f := range out {
		if err := readDeliveriesOfDay(ctx, db, idDay(id.Notification), []notifier.DeliveryID{id}, true, out); sqlState(err) == dataCorrupted {
			f.unreadable = corrupt.Wrap(err)
		} else if err != nil {
			return nil, fmt.Errorf("read delivery %v: %w", id, err)
		}
		f.Content = out[id].Content
		out[id] = f
	}
	return out, nil
}

func (l *Ledger) queryDeliveries(ctx context.Context, db querier, ids []notifier.DeliveryID, withContent bool) (map[notifier.DeliveryID]fact, error) {
	out := make(map[notifier.DeliveryID]fact, len(ids))
	for day, its := range groupByDay(ids) {
		if err := readDeliveriesOfDay(ctx, db, day, its, withContent, out); err != nil {
			return nil, fmt.Errorf("read deliveries: %w", err)
		}
	}
	for _, id := range ids {
		f, ok := out[id]
		if !ok {
			return nil, fmt.Errorf("read delivery %v: %w", id, errMissing)
		}
		w, err := l.lookups.policyFor(ctx, db, f.policy)
		if err != nil {
			return nil, err
		}
		f.Type = w.typ
		out[id] = f
	}
	return out, nil
}

func readDeliveriesOfDay(ctx context.Context, db querier, day int64, ids []notifier.DeliveryID, withContent bool, out map[notifier.DeliveryID]fact) error {
	nids, chs := splitIDs(ids)
	rows, _ := db.Query(ctx, withDayBounds(deliveriesSQL, day), nids, chs, withContent) // ForEachRow returns the error
	var (
		f                                  fact
		nid                                [16]byte
		address, content, collapse, effect []byte
		sendAt, acceptedAt                 time.Time
		of                                 *uint16
	)
	_, err := pgx.ForEachRow(rows, []any{&nid, &f.ID.Ordinal, &f.caps, &address, &content, &collapse, &effect, &sendAt, &of,
		&f.dictionary, &f.Tenant, &f.Key, &f.policy, &f.Recipient, &acceptedAt}, func() error {
		f.ID.Notification, f.SendAt, f.AcceptedAt = nid, sendAt.UTC(), acceptedAt.UTC()
		f.RedriveOf = originalDeliveryID(f.ID, of)
		f.Content = slices.Clone(content)
		f.unpackColumns(address, collapse, effect)
		out[f.ID] = f
		return nil
	})
	return err
}

// fact is a delivery's immutable fields, with its policy ID and encoded caps.
type fact struct {
	notifier.Delivery
	policy int32
	caps   string
	// dictionary is the hash of the dictionary for the stored content, or zero.
	dictionary int64
	// unreadable describes the fields that could not be decoded, which are zero.
	unreadable error
}

func (f *fact) unpackColumns(address, collapse, effect []byte) {
	var errs [3]error
	f.Address, errs[0] = unpackAddress(address)
	f.EffectKey, errs[1] = unpackString(effect)
	f.CollapseID, errs[2] = unpackCollapse(collapse, f.EffectKey)
	f.unreadable = errors.Join(errs[:]...)
}

// originalDeliveryID converts the redrive_of column to the original delivery's ID, or zero if id is not a redrive.
func originalDeliveryID(id notifier.DeliveryID, of *uint16) notifier.DeliveryID {
	if of == nil {
		return notifier.DeliveryID{}
	}
	return notifier.DeliveryID{Notification: id.Notification, Ordinal: *of}
}
