package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// withPublisherLock runs do in a transaction, unless another node is publishing or trimming.
func (l *Ledger) withPublisherLock(ctx context.Context, do func(tx pgx.Tx, now time.Time) error) error {
	const lock = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier events ' || $1::text, 0))`
	return l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		var locked bool
		if err := tx.QueryRow(ctx, lock, l.id).Scan(&locked); err != nil || !locked {
			return err
		}
		return do(tx, now)
	})
}

// PublishEvents turns up to limit rows of the event_inbox table, and as many unsubscribes, into events. It returns the
// number of rows consumed.
func (l *Ledger) PublishEvents(ctx context.Context, limit int) (consumed int, err error) {
	const take = `DELETE FROM event_inbox WHERE id = ANY (ARRAY(SELECT id FROM event_inbox ORDER BY id LIMIT $1)) RETURNING nid, ordinal, at`
	err = l.withPublisherLock(ctx, func(tx pgx.Tx, now time.Time) error {
		rows, _ := tx.Query(ctx, take, limit) // ForEachRow returns the error
		var id notifier.DeliveryID
		var at time.Time
		changedAt := map[notifier.DeliveryID]time.Time{}
		_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&id.Notification), &id.Ordinal, &at}, func() error {
			if consumed++; at.After(changedAt[id]) {
				changedAt[id] = at
			}
			return nil
		})
		if err != nil {
			return err
		}
		var changes []feed.Change
		for day, ids := range groupByDay(slices.Collect(maps.Keys(changedAt))) {
			found, err := readChanges(ctx, tx, now, day, ids)
			if err != nil {
				return err
			}
			for _, c := range found {
				c.At = changedAt[c.Delivery]
				changes = append(changes, c)
			}
		}
		slices.SortFunc(changes, func(a, b feed.Change) int { return a.At.Compare(b.At) })
		if _, err := appendEvents(ctx, tx, now, changes); err != nil {
			return err
		}
		unsubscribes, err := publishUnsubscribes(ctx, tx, now, limit)
		consumed += unsubscribes
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("publish events: %w", err)
	}
	return consumed, nil
}

// readChanges reads those deliveries of one day that are finished and belong to an active feed.
func readChanges(ctx context.Context, tx pgx.Tx, now time.Time, day int64, ids []notifier.DeliveryID) ([]feed.Change, error) {
	const outcomes = `SELECT s.nid, s.ordinal, n.tenant, p.type, l.channel, l.account, o.state, o.reason, o.provider_id, f.head,
				coalesce(e.state, ''), coalesce(e.reason, ''), coalesce(e.complaint, false),
				CASE WHEN o.called THEN o.owner WHEN o.maybe = 0 THEN '' ELSE coalesce((SELECT owner FROM attempt_end
					WHERE nid = s.nid AND ordinal = s.ordinal AND nid BETWEEN $day AND maybe ORDER BY fence DESC LIMIT 1), '') END, o.called
			FROM unnest($1::uuid[], $2::int[]) s(nid, ordinal)
			CROSS JOIN LATERAL (SELECT tenant, policy FROM notification WHERE nid = s.nid AND nid BETWEEN $day OFFSET 0) n
			CROSS JOIN LATERAL (SELECT head FROM event_feed WHERE tenant = n.tenant AND active_until > $3 OFFSET 0) f
			CROSS JOIN LATERAL (SELECT lane, state, reason, provider_id, called, owner, maybe FROM outcome WHERE nid = s.nid AND ordinal = s.ordinal AND nid BETWEEN $day OFFSET 0) o
			CROSS JOIN LATERAL (SELECT type FROM policy WHERE id = n.policy OFFSET 0) p
			CROSS JOIN LATERAL (SELECT channel, account FROM lane WHERE id = o.lane OFFSET 0) l
			LEFT JOIN LATERAL (SELECT state, reason, complaint FROM event WHERE nid = s.nid AND ordinal = s.ordinal ORDER BY seq DESC LIMIT 1) e ON true`
	nids, ordinals := splitIDs(ids)
	rows, _ := tx.Query(ctx, withDayBounds(outcomes, day), nids, ordinals, now) // CollectRows returns the error
	changes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c feed.Change, err error) {
		err = row.Scan((*[16]byte)(&c.Delivery.Notification), &c.Delivery.Ordinal, &c.Tenant, &c.Type, &c.Channel, &c.Account,
			&c.State, &c.Reason, &c.ProviderID, &c.Head, &c.Previous.State, &c.Previous.Reason, &c.Previous.Complaint, &c.Caller, &c.Called)
		return c, err
	})
	if err != nil {
		return nil, err
	}
	// Outcomes never change, so reading the evidence last gives a consistent result.
	evidence, err := readEvidence(ctx, tx, ids...)
	if err != nil {
		return nil, err
	}
	for i := range changes {
		changes[i].Evidence = evidence[slices.Index(ids, changes[i].Delivery)]
	}
	return changes, nil
}

// appendEvents stores and returns the events for changes.
func appendEvents(ctx context.Context, tx pgx.Tx, now time.Time, changes []feed.Change) ([]feed.Change, error) {
	const insert = `INSERT INTO event (published_at, seq, tag, at, nid, ordinal, complaint, tenant, type, channel, account, state, reason)
		SELECT $1, * FROM unnest($2::bigint[], $3::bigint[], $4::timestamptz[], $5::uuid[], $6::int[], $7::boolean[],
			$8::text[], $9::text[], $10::text[], $11::text[], $12::text[], $13::text[])`
	events, heads := feed.Number(changes)
	if len(events) == 0 {
		return nil, nil
	}
	var (
		sequences, tags                                     []int64
		times                                               []time.Time
		nids                                                [][16]byte
		ordinals                                            []int32
		complaints                                          []bool
		tenants, types, channels, accounts, states, reasons []string
	)
	for _, e := range events {
		sequences, tags, times = append(sequences, e.Position.Sequence), append(tags, e.Position.Tag), append(times, e.At)
		nids, ordinals = append(nids, e.Delivery.Notification), append(ordinals, int32(e.Delivery.Ordinal))
		tenants, types = append(tenants, e.Tenant), append(types, e.Type)
		channels, accounts = append(channels, string(e.Channel)), append(accounts, e.Account)
		states, reasons, complaints = append(states, string(e.State)), append(reasons, string(e.Reason)), append(complaints, e.Complaint)
	}
	if _, err := tx.Exec(ctx, insert, now, sequences, tags, times, nids, ordinals, complaints, tenants, types, channels, accounts, states, reasons); err != nil {
		return nil, err
	}
	return events, advanceHeads(ctx, tx, heads)
}

// advanceHeads stores the last sequence number of each tenant.
func advanceHeads(ctx context.Context, tx pgx.Tx, heads map[string]int64) error {
	// Unlike a join, this looks each feed up by key whatever the table's statistics are.
	const advance = `UPDATE event_feed SET head = ($2::bigint[])[array_position($1::text[], tenant)] WHERE tenant = ANY ($1)`
	var tenants []string
	var sequences []int64
	for tenant, head := range heads {
		tenants = append(tenants, tenant)
		sequences = append(sequences, head)
	}
	_, err := tx.Exec(ctx, advance, tenants, sequences)
	return err
}

// TrimEvents deletes up to limit expired events per tenant, and returns their number.
func (l *Ledger) TrimEvents(ctx context.Context, limit int) (deleted int, err error) {
	const (
		advance = `WITH cut AS MATERIALIZED (
				SELECT f.tenant, f.trimmed, e.seq, e.tag FROM event_feed f CROSS JOIN LATERAL (SELECT seq, tag FROM event
					WHERE tenant = f.tenant AND seq > f.trimmed AND seq <= f.trimmed + $2 AND published_at < $1
						AND (seq <= f.pushed OR f.lease_until < $1) ORDER BY seq DESC LIMIT 1) e)
			UPDATE event_feed f SET trimmed = cut.seq, trimmed_tag = cut.tag, pushed = greatest(f.pushed, cut.seq)
			FROM cut WHERE f.tenant = cut.tenant AND (cut.seq <= f.pushed OR f.lease_until < $1) RETURNING f.tenant, cut.trimmed, cut.seq`
		remove = `DELETE FROM event WHERE tenant = $1 AND seq > $2 AND seq <= $3`
	)
	type span struct {
		Tenant      string
		After, Last int64
	}
	err = l.withPublisherLock(ctx, func(tx pgx.Tx, now time.Time) error {
		spans, err := queryRows[span](ctx, tx, advance, now.Add(-feed.Retention), limit)
		if err != nil {
			return err
		}
		var removals pgx.Batch
		for _, s := range spans {
			removals.Queue(remove, s.Tenant, s.After, s.Last)
			deleted += int(s.Last - s.After)
		}
		return tx.SendBatch(ctx, &removals).Close()
	})
	if err != nil {
		return 0, fmt.Errorf("trim events: %w", err)
	}
	return deleted, nil
}
