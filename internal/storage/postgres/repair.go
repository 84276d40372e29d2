package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
)

// This file repairs the ledger from the journal. The methods are documented on store.Journaled.

// MergeChoices stores rows from the journal.
func (l *Ledger) MergeChoices(ctx context.Context, c *journal.Choices) error {
	const (
		report = `INSERT INTO choice (digest) SELECT DISTINCT unnest($1::text[]) ORDER BY 1 ON CONFLICT DO NOTHING`
		pause  = `INSERT INTO pause AS p (id, type, channel, account, tenant, send_order, cause, why, placed_by, since, until, first_expiry,
				resumed_at, resumed_by, resume_why, declined)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16)
			ON CONFLICT (id) DO UPDATE SET resumed_at = $13, resumed_by = $14, resume_why = $15, declined = $16
			WHERE p.resumed_at IS NULL AND excluded.resumed_at IS NOT NULL`
		fanout = `INSERT INTO fanout AS f (tenant, id, key, type, fingerprint, created_at, closes_at, cancelled_at, cancel_reason, cancelled_by, cancelled_why)
			VALUES ($1, $2, $3, $4, coalesce($5, ''::bytea), $6, $7, $8, $9, $10, $11)
			ON CONFLICT (tenant, id) DO UPDATE SET cancelled_at = $8, cancel_reason = $9, cancelled_by = $10, cancelled_why = $11
			WHERE f.cancelled_at IS NULL`
		// No notification has the new nid, so the stored ones become stale.
		version = `INSERT INTO entity AS e (digest, version, nid)
			SELECT digest, max(floor), gen_random_uuid() FROM unnest($1::bytea[], $2::bigint[]) AS s(digest, floor) WHERE floor > 0 GROUP BY 1 ORDER BY 1
			ON CONFLICT (digest) DO UPDATE SET version = excluded.version, nid = excluded.nid WHERE e.version <= excluded.version`
	)
	err := l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		all := new(pgx.Batch)
		queueSuppressions(all, c.Suppressions)
		all.Queue(addConsentsSQL, consentArgs(&now, c.Consents)...)
		all.Queue(report, c.Reports)
		for _, p := range c.Pauses {
			all.Queue(pause, p.ID, p.Type, p.Channel, p.Account, p.Tenant, p.Order, p.Cause, p.Why, p.By, p.Since, zeroToNull(p.Until),
				zeroToNull(p.FirstExpiry), zeroToNull(p.EndedAt), p.EndedBy, p.EndedWhy, p.Declined)
		}
		for _, f := range c.Fanouts {
			all.Queue(fanout, f.Tenant, f.ID, f.Key, f.Type, f.Fingerprint, f.CreatedAt, f.ClosesAt, f.CancelledAt, f.Reason, f.CancelledBy, f.CancelledWhy)
		}
		var entities [][]byte
		var floors []int64
		for _, v := range c.Versions {
			entities = append(entities, v.Entity)
			floors = append(floors, v.Floor())
		}
		all.Queue(version, entities, floors)
		return tx.SendBatch(ctx, all).Close()
	})
	if err != nil {
		return fmt.Errorf("merge choices from the journal: %w", err)
	}
	return nil
}

// queueSuppressions queues the statements that merge suppressions. The first ends rows, which can make room for the second.
func queueSuppressions(to *pgx.Batch, list []notifier.Suppression) {
	const (
		rows = `WITH x AS MATERIALIZED (SELECT DISTINCT ON (id) * FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::text[], $6::text[],
				$7::text[], $8::text[], $9::text[], $10::text[], $11::text[], $12::text[], $13::text[], $14::text[], $15::uuid[], $16::int[], $17::bool[],
				$18::bool[], $19::timestamptz[], $20::timestamptz[], $21::timestamptz[], $22::text[], $23::text[])
			AS x(` + newSuppressionColumns + `, at, ended_at, ended_by, ended_why) ORDER BY id, ended_at NULLS LAST, at DESC) `
		// The conditions on s are opaque to the planner, so that it uses the primary key and not a partial index.
		update = rows + `UPDATE suppression s SET since = x.since, evidence = x.evidence, placed_by = x.placed_by, at = x.at, nid = x.nid,
				ordinal = x.ordinal, account = x.account, sender = x.sender, list = x.list, topic = x.topic, refusal = x.refusal,
				spares_codes = x.spares_codes, ended_at = x.ended_at, ended_by = x.ended_by, ended_why = x.ended_why
			FROM x WHERE s.id = x.id AND s.id = ANY ($1) AND (s.ended_at IS NULL AND (x.ended_at IS NOT NULL OR x.at > s.at)) IS TRUE`
		insert = rows + `INSERT INTO suppression (` + newSuppressionColumns + `, at, ended_at, ended_by, ended_why)
			SELECT * FROM x ORDER BY subject, channel, type, cause ON CONFLICT DO NOTHING`
	)
	if len(list) == 0 {
		return
	}
	var columns suppressionColumnArrays
	var at, endedAt []*time.Time
	var endedBy, endedWhy []string
	for i := range list {
		s := &list[i]
		columns.add(s.ID, s)
		at = append(at, &s.At)
		endedAt = append(endedAt, zeroToNull(s.EndedAt))
		endedBy = append(endedBy, s.EndedBy)
		endedWhy = append(endedWhy, s.EndedWhy)
	}
	args := append(columns.args(), at, endedAt, endedBy, endedWhy)
	to.Queue(update, args...)
	to.Queue(insert, args...)
}

// RepairNotifications applies the journal's records to the notifications that exist.
func (l *Ledger) RepairNotifications(ctx context.Context, records map[notifier.ID][]journal.Record) (result route.Repaired, err error) {
	nids := toNIDs(slices.Collect(maps.Keys(records)))
	var all loaded
	err = l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) error {
		positions, err := lockRoutes(ctx, tx, nids)
		if err != nil {
			return err
		}
		if all, err = l.loadNotifications(ctx, tx, "", nids, positions); err != nil {
			return err
		}
		for id, n := range all.byID {
			n.Repair(records[id], now)
		}
		if err := l.storePlans(ctx, tx, all, now, ""); err != nil {
			return err
		}
		return storeRestoredEvidence(ctx, tx, all, now)
	})
	if err != nil {
		return result, fmt.Errorf("repair notifications from the journal: %w", err)
	}
	for _, n := range all.byID {
		result.Add(n)
	}
	return result, nil
}

func storeRestoredEvidence(ctx context.Context, tx pgx.Tx, all loaded, now time.Time) error {
	const insert = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at, person)
		SELECT nid, ordinal, 0, '', kind, outcome, reason, '', '', started_at, $1, person
		FROM unnest($2::uuid[], $3::int[], $4::text[], $5::text[], $6::text[], $7::timestamptz[], $8::text[])
			AS s(nid, ordinal, kind, outcome, reason, started_at, person) ON CONFLICT DO NOTHING`
	var c evidenceColumns
	var persons []string
	for _, n := range all.byID {
		for _, e := range n.Plan.Evidence {
			c.add(new(newEvidenceRow("", &e.Evidence)))
			persons = append(persons, e.By)
		}
	}
	if len(persons) == 0 {
		return nil
	}
	_, err := tx.Exec(ctx, insert, now, c.nid, c.ch, c.kind, c.outcome, c.reason, c.started, persons)
	return err
}

// KeepLostRecords stores the records of missing deliveries.
func (l *Ledger) KeepLostRecords(ctx context.Context, records []journal.Record) error {
	const insert = `INSERT INTO lost_record (key, body, keep_until)
		SELECT * FROM unnest($1::bigint[], $2::bytea[], $3::timestamptz[]) ORDER BY 1, 2 ON CONFLICT DO NOTHING`
	keys, bodies, ends := make([]int64, len(records)), make([][]byte, len(records)), make([]time.Time, len(records))
	for i := range records {
		keys[i] = int64(records[i].Key)
		bodies[i] = records[i].Append(nil)
		ends[i] = records[i].KeepUntil()
	}
	if _, err := l.hot.Exec(ctx, insert, keys, bodies, ends); err != nil {
		return fmt.Errorf("keep the records of lost deliveries: %w", err)
	}
	return nil
}

// LostRecords returns the records of missing deliveries with the given keys.
func (l *Ledger) LostRecords(ctx context.Context, keys []journal.Digest) ([]journal.Record, error) {
	const find = `SELECT string_agg(r.body, '') FROM (SELECT DISTINCT unnest($1::bigint[])) AS s(key)
		CROSS JOIN LATERAL (SELECT body FROM lost_record f WHERE f.key = s.key OFFSET 0) r`
	var bodies []byte
	if err := l.hot.QueryRow(ctx, find, keys).Scan(&bodies); err != nil {
		return nil, fmt.Errorf("read the records of lost deliveries: %w", err)
	}
	all, err := journal.DecodeSends(bodies)
	return all.Records, err
}

// TrimLostRecords deletes records that no longer apply.
func (l *Ledger) TrimLostRecords(ctx context.Context, limit int) (int, error) {
	const remove = `DELETE FROM lost_record WHERE ctid = ANY (ARRAY (
		SELECT ctid FROM lost_record WHERE keep_until < ` + sqlNow + ` ORDER BY keep_until LIMIT $2))`
	tag, err := l.hot.Exec(ctx, remove, l.clockArgument(), limit)
	return int(tag.RowsAffected()), err
}
