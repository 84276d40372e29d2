package postgres

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// admission is a delivery whose notification is its entity's newest.
type admission struct {
	// Index is the delivery's position in the batch.
	Index   int
	Digest  []byte
	ID      [16]byte
	Channel string
	// Holder is the notification that was last admitted on the channel, if any.
	Holder *[16]byte
}

// AdmitAll decides which versioned deliveries may be attempted, in at most three statements.
//
// It holds no lock between statements, so a stalled node cannot block Accept. None is needed: once the entity row names
// this notification, the previous version is never admitted again, and the next statement sees every lease under which
// that version was admitted.
func (l *Ledger) AdmitAll(ctx context.Context, all []*notifier.Delivery) ([]notifier.Reason, error) {
	const find = `SELECT s.i - 1, e.digest, s.nid, s.channel, (e.holders ->> s.channel)::uuid
		FROM unnest($1::uuid[], $2::text[]) WITH ORDINALITY AS s(nid, channel, i)
		CROSS JOIN LATERAL (SELECT * FROM entity f WHERE f.nid = s.nid OFFSET 0) e`
	reasons, nids, channels := make([]notifier.Reason, len(all)), make([][16]byte, len(all)), make([]string, len(all))
	for i, d := range all {
		reasons[i], nids[i], channels[i] = notifier.ReasonStale, d.ID.Notification, string(d.Lane.Channel)
	}
	newest, err := queryRows[admission](ctx, l.hot, find, nids, channels)
	if err == nil {
		err = l.checkHolders(ctx, newest, reasons)
	}
	if err == nil {
		err = l.holdEntities(ctx, slices.DeleteFunc(newest, func(a admission) bool { return reasons[a.Index] != notifier.ReasonStale }), reasons)
	}
	if err != nil {
		return nil, fmt.Errorf("admit versions: %w", err)
	}
	return reasons, nil
}

// checkHolders sets the reasons of the deliveries that were admitted before, or whose previous version is in flight.
//
// A permit can outlast its lease by many minutes, but blocks the next version only until the lease would have ended,
// because the worker starts no request after that.
func (l *Ledger) checkHolders(ctx context.Context, newest []admission, reasons []notifier.Reason) error {
	const leased = `SELECT s.i FROM unnest($2::int[], $3::uuid[], $4::text[]) AS s(i, nid, channel) CROSS JOIN LATERAL (SELECT FROM lane l
		CROSS JOIN LATERAL (SELECT FROM queue q WHERE q.lane = l.id AND q.nid = s.nid AND q.status <> 0
			AND NOT (q.status = 2 AND q.leased_at + q.lease_ms * interval '1 millisecond' <= ` + sqlNow + `)
			OFFSET 0) q WHERE l.channel = s.channel LIMIT 1) busy`
	var indexes []int
	var holders [][16]byte
	var channels []string
	for _, a := range newest {
		switch {
		case a.Holder == nil:
		case *a.Holder == a.ID:
			reasons[a.Index] = notifier.ReasonNone
		default:
			indexes, holders, channels = append(indexes, a.Index), append(holders, *a.Holder), append(channels, a.Channel)
		}
	}
	if len(indexes) == 0 {
		return nil
	}
	busy, err := queryRows[struct{ Index int }](ctx, l.hot, leased, l.clockArgument(), indexes, holders, channels)
	for _, a := range busy {
		reasons[a.Index] = notifier.ReasonEntityBusy
	}
	return err
}

// holdEntities makes the deliveries' notifications the holders of their channels, and admits those that are still the
// newest. It locks the entities in digest order, as Accept does.
func (l *Ledger) holdEntities(ctx context.Context, free []admission, reasons []notifier.Reason) error {
	const hold = `UPDATE entity e
		SET holders = holders || (SELECT jsonb_object_agg(s.channel, s.nid) FROM unnest($1::uuid[], $2::text[]) AS s(nid, channel) WHERE s.nid = e.nid)
		WHERE nid = ANY (ARRAY (SELECT x.nid FROM unnest($1::uuid[]) AS s(nid) CROSS JOIN LATERAL (SELECT nid FROM entity f WHERE f.nid = s.nid FOR UPDATE) x))
		RETURNING nid`
	if len(free) == 0 {
		return nil
	}
	slices.SortFunc(free, func(a, b admission) int { return bytes.Compare(a.Digest, b.Digest) })
	nids, channels := make([][16]byte, len(free)), make([]string, len(free))
	for i, a := range free {
		nids[i], channels[i] = a.ID, a.Channel
	}
	rows, _ := l.hot.Query(ctx, hold, nids, channels) // CollectRows returns the error
	held, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	if err != nil {
		return err
	}
	for _, a := range free {
		if slices.Contains(held, a.ID) {
			reasons[a.Index] = notifier.ReasonNone
		}
	}
	l.commits.Add(1)
	return nil
}

// EntityVersions returns the recent versions of each entity whose newest notification is among ids.
func (l *Ledger) EntityVersions(ctx context.Context, ids []notifier.ID) (all [][]ledger.EntityVersion, err error) {
	const find = `SELECT e.version, e.nid, e.replaced FROM unnest($1::uuid[]) AS s(nid)
		CROSS JOIN LATERAL (SELECT * FROM entity f WHERE f.nid = s.nid OFFSET 0) e`
	rows, _ := l.reads.Query(ctx, find, toNIDs(ids)) // ForEachRow returns the error
	var newest ledger.EntityVersion
	var replaced []byte
	_, err = pgx.ForEachRow(rows, []any{&newest.Version, (*[16]byte)(&newest.ID), &replaced}, func() error {
		all = append(all, ledger.EntityVersions(newest, replaced))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read entity versions: %w", err)
	}
	return all, nil
}
