package sqlite

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
)

// This file repairs the ledger from the journal. The methods are documented on store.Journaled.

// MergeChoices stores rows from the journal.
func (l *Ledger) MergeChoices(ctx context.Context, c *journal.Choices) error {
	return l.write(ctx, "merge choices from the journal", func(w *writer) error {
		l.releaseScan.resumes.Add(int64(len(c.Pauses)))
		// An ended suppression can make room for an active one.
		for _, ended := range []bool{true, false} {
			for i := range c.Suppressions {
				if s := &c.Suppressions[i]; s.EndedAt.IsZero() != ended {
					if err := w.mergeSuppression(s); err != nil {
						return err
					}
				}
			}
		}
		if err := w.insertConsents(c.Consents); err != nil {
			return err
		}
		if err := applyEach(c.Reports, w.insertReport); err != nil {
			return err
		}
		if err := applyEach(c.Pauses, w.mergePause); err != nil {
			return err
		}
		if err := applyEach(c.Fanouts, w.mergeFanout); err != nil {
			return err
		}
		return applyEach(c.Versions, w.mergeVersion)
	})
}

func applyEach[T any](rows []T, merge func(T) error) (err error) {
	for i := 0; i < len(rows) && err == nil; i++ {
		err = merge(rows[i])
	}
	return err
}

func (w *writer) mergeSuppression(s *notifier.Suppression) error {
	const (
		changing = `evidence, placed_by, at, since, ended_at, ended_by, ended_why, ` + originColumns
		values   = `?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22`
		merge    = `INSERT INTO suppression (id, tenant, subject, address, recipient, channel, type, ` + changing + `, cause)
			VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ` + values + `, ?23)
			ON CONFLICT (id) DO UPDATE SET (` + changing + `) = (` + values + `) WHERE ended_at = 0 AND (?12 <> 0 OR ?10 > at)
			ON CONFLICT DO NOTHING`
	)
	w.suppressions.add(s.Tenant, s.Recipient, s.Address.Value)
	args := []any{s.ID, s.Tenant, s.Subject(), s.Address.Value, s.Recipient, string(s.Channel), s.Type,
		s.Evidence, s.By, toMicros(s.At), toMicros(s.Since), toMicros(s.EndedAt), s.EndedBy, s.EndedWhy}
	_, err := w.exec(merge, append(append(args, originArgs(&s.Origin)...), string(s.Cause))...)
	return err
}

func (w *writer) mergePause(p notifier.Pause) error {
	const merge = `INSERT INTO pause (id, type, channel, account, tenant, send_order, cause, why, placed_by, since, until, first_expiry,
			resumed_at, resumed_by, resume_why, declined, released)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, 0)
		ON CONFLICT (id) DO UPDATE SET resumed_at = ?13, resumed_by = ?14, resume_why = ?15, declined = ?16 WHERE resumed_at = 0 AND ?13 <> 0`
	_, err := w.exec(merge, p.ID, p.Type, string(p.Channel), p.Account, p.Tenant, string(p.Order), string(p.Cause), p.Why, p.By, toMicros(p.Since),
		toMicros(p.Until), toMicros(p.FirstExpiry), toMicros(p.EndedAt), p.EndedBy, p.EndedWhy, p.Declined)
	return err
}

func (w *writer) mergeFanout(f journal.CancelledFanout) error {
	const merge = `INSERT INTO fanout (tenant, id, key, type, fingerprint, created_at, closes_at, cancelled_at, cancel_reason, cancelled_by, cancelled_why)
		VALUES (?1, ?2, ?3, ?4, coalesce(?5, x''), ?6, ?7, ?8, ?9, ?10, ?11)
		ON CONFLICT (tenant, id) DO UPDATE SET cancelled_at = ?8, cancel_reason = ?9, cancelled_by = ?10, cancelled_why = ?11 WHERE cancelled_at = 0`
	_, err := w.exec(merge, f.Tenant, f.ID, f.Key, f.Type, f.Fingerprint, toMicros(f.CreatedAt), toMicros(f.ClosesAt), toMicros(f.CancelledAt),
		string(f.Reason), f.CancelledBy, f.CancelledWhy)
	return err
}

// mergeVersion gives an entity an nid that no notification has, so that the stored ones become stale.
func (w *writer) mergeVersion(v journal.Version) error {
	const merge = `INSERT INTO entity (digest, version, nid) SELECT ?1, ?2, randomblob(16) WHERE ?2 > 0
		ON CONFLICT (digest) DO UPDATE SET version = ?2, nid = excluded.nid WHERE version <= ?2`
	_, err := w.exec(merge, v.Entity, v.Floor())
	return err
}

// RepairNotifications applies the journal's records to the notifications that exist.
func (l *Ledger) RepairNotifications(ctx context.Context, records map[notifier.ID][]journal.Record) (route.Repaired, error) {
	ids := slices.SortedFunc(maps.Keys(records), func(a, b notifier.ID) int { return slices.Compare(a[:], b[:]) })
	return writeValue(ctx, l, "repair notifications from the journal", func(w *writer) (result route.Repaired, err error) {
		for _, id := range ids {
			if err := w.repairNotification(id, records[id], &result); err != nil {
				return result, fmt.Errorf("%v: %w", id, err)
			}
		}
		return result, nil
	})
}

func (w *writer) repairNotification(id notifier.ID, records []journal.Record, result *route.Repaired) error {
	const (
		exists = `SELECT 1 FROM queue WHERE nid = ?1 UNION ALL SELECT 1 FROM outcome WHERE nid = ?1 LIMIT 1`
		insert = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at, person)
			VALUES (?, ?, 0, '', ?, ?, ?, '', '', ?, ?, ?) ON CONFLICT DO NOTHING`
	)
	if found, err := w.queryRow(exists, id[:]); found == nil {
		return err
	}
	n, err := w.loadNotification(id)
	if err != nil {
		return err
	}
	n.Repair(records, w.now)
	result.Add(&n.Notification)
	if err := w.storePlan(n, ""); err != nil {
		return err
	}
	return applyEach(n.Plan.Evidence, func(e route.Evidence) error {
		_, err := w.exec(insert, id[:], int64(e.ID.Ordinal), string(e.Kind), e.Attempt.Outcome.String(), string(e.Attempt.Reason),
			toMicros(e.Attempt.StartedAt), toMicros(w.now), e.By)
		return err
	})
}

// KeepLostRecords stores the records of missing deliveries.
func (l *Ledger) KeepLostRecords(ctx context.Context, records []journal.Record) error {
	const insert = `INSERT INTO lost_record (key, body, keep_until) SELECT ?1, ?2, ?3
		WHERE NOT EXISTS (SELECT 1 FROM lost_record WHERE key = ?1 AND body = ?2)`
	return l.write(ctx, "keep the records of lost deliveries", func(w *writer) error {
		return applyEach(records, func(r journal.Record) error {
			_, err := w.exec(insert, int64(r.Key), r.Append(nil), toMicros(r.KeepUntil()))
			return err
		})
	})
}

// LostRecords returns the records of missing deliveries with the given keys.
func (l *Ledger) LostRecords(ctx context.Context, keys []journal.Digest) ([]journal.Record, error) {
	var bodies []byte
	err := l.inSnapshot(ctx, func(c *conn) error {
		return applyEach(slices.Compact(slices.Sorted(slices.Values(keys))), func(key journal.Digest) error {
			return c.forEachRow(`SELECT body FROM lost_record WHERE key = ?`, func(r row) error {
				bodies = append(bodies, r.bytes(0)...)
				return nil
			}, int64(key))
		})
	})
	if err != nil {
		return nil, fmt.Errorf("read the records of lost deliveries: %w", err)
	}
	all, err := journal.DecodeSends(bodies)
	return all.Records, err
}

// TrimLostRecords deletes records that no longer apply.
func (l *Ledger) TrimLostRecords(ctx context.Context, limit int) (int, error) {
	const remove = `DELETE FROM lost_record WHERE rowid IN (SELECT rowid FROM lost_record WHERE keep_until < ? LIMIT ?)`
	return writeValue(ctx, l, "delete the records of lost deliveries", func(w *writer) (int, error) {
		n, err := w.exec(remove, toMicros(w.now), int64(limit))
		return int(n), err
	})
}
