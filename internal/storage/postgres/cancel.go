package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// CancelMany ends pending deliveries and claim-first deliveries that have no permit yet. It flags in-flight deliveries
// so that they are not retried. Results are in input order and omit IDs that do not belong to the tenant.
func (l *Ledger) CancelMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) ([]action.Cancelled, error) {
	if by.Reason == notifier.ReasonNone {
		return nil, fmt.Errorf("cancel: a reason is required")
	}
	if len(ids) == 0 {
		return nil, nil
	}
	var out []action.Cancelled
	err := l.inTransactionWithRetry(ctx, func(tx pgx.Tx, now time.Time) (err error) {
		out, err = l.cancelDeliveries(ctx, tx, now, tenant, ids, &by)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cancel: %w", err)
	}
	return out, nil
}

func (l *Ledger) cancelDeliveries(ctx context.Context, tx pgx.Tx, now time.Time, tenant string, ids []notifier.DeliveryID, by *notifier.Cancellation) ([]action.Cancelled, error) {
	const flag = `UPDATE queue SET cancel = $4 WHERE lane = $1 AND nid = $2 AND ordinal = $3`
	if by.Whole { // serialize with a route that resumes after a bounce
		nids, _ := splitIDs(ids)
		if err := lockNotifications(ctx, tx, tenant, nids); err != nil {
			return nil, err
		}
	}
	s, err := l.lockUnfinished(ctx, tx, tenant, ids)
	if err != nil {
		return nil, err
	}
	c := writeBuffer{l: l, now: now}
	for _, h := range s.rows {
		t, err := l.lookups.termsFor(ctx, tx, h.terms, "")
		if err != nil {
			return nil, err
		}
		c.wakeRoute(h, &t)
	}
	var out []action.Cancelled
	var changed []notifier.DeliveryID
	for _, id := range ids {
		result := action.Cancelled{Cancelled: ledger.Cancelled{ID: id, State: s.ended[id]}}
		switch h := s.rows[id]; {
		case result.State != "":
			if by.Whole {
				changed = append(changed, id)
			}
		case h == nil:
			continue // the ID does not belong to the tenant
		case h.status == statusPending, !ledger.MayBeArriving(h.Order, h.status == statusSending):
			if h.capped && h.status == statusLeased {
				if err := eachLeasedUnit(ctx, tx, h, now, result.AddUnused); err != nil {
					return nil, err
				}
			}
			c.endDelivery(h, ledger.ClosedCancel, notifier.StateCancelled, by.Reason)
			result.State, result.Ended, result.Maybe = notifier.StateCancelled, true, h.Maybe
			s.ended[id], changed = result.State, append(changed, id) // ids may contain duplicates
		default:
			result.State, result.TooLate = notifier.StateSending, true
			if h.Cancel == "" || h.Cancel == notifier.ReasonGaveUp { // an earlier cancellation keeps its reason
				c.batch.Queue(flag, h.lane, [16]byte(id.Notification), id.Ordinal, by.Reason)
				h.Cancel, changed = by.Reason, append(changed, id)
			}
		}
		out = append(out, result)
	}
	if err := c.flush(ctx, tx); err != nil {
		return nil, err
	}
	if err := addChange(ctx, tx, now, journal.Cancelled(changed, by)); err != nil || by.By == "" && by.Why == "" && !by.Whole {
		return out, err
	}
	return out, recordActions(ctx, tx, changed, ledger.EvidenceCancel, notifier.OutcomeUnknown, now, by.By, by.Why)
}

// lockedDeliveries holds the states of finished deliveries and the locked rows of unfinished ones.
type lockedDeliveries struct {
	ended map[notifier.DeliveryID]notifier.State
	rows  map[notifier.DeliveryID]*lockedRow
}

// maxLockRounds limits lockUnfinished's retries for deliveries that keep moving between tables.
const maxLockRounds = 20

// lockUnfinished locks the tenant's unfinished deliveries among ids. Between two statements, a delivery can finish or
// move between the tables later and queue, so it retries until it has found each one.
//
// It locks the rows in later first, so that no lease can move them to queue meanwhile. Otherwise a retry would lock rows of
// queue out of key order, and could deadlock with a batch of outcomes.
func (l *Ledger) lockUnfinished(ctx context.Context, tx pgx.Tx, tenant string, ids []notifier.DeliveryID) (lockedDeliveries, error) {
	s := lockedDeliveries{ended: make(map[notifier.DeliveryID]notifier.State), rows: make(map[notifier.DeliveryID]*lockedRow, len(ids))}
	isLocked := func(id notifier.DeliveryID) bool { return s.rows[id] != nil }
	for range maxLockRounds {
		open, err := findUnfinished(ctx, tx, tenant, ids, s.ended)
		if err != nil || len(open) == 0 {
			return s, err
		}
		if err := lockWaitingRows(ctx, tx, open, s.rows); err != nil {
			return s, err
		}
		if open = slices.DeleteFunc(open, isLocked); len(open) == 0 {
			return s, nil
		}
		locked, err := l.lockQueueRows(ctx, tx, open)
		if err != nil {
			return s, err
		}
		maps.Copy(s.rows, locked)
		ids = slices.DeleteFunc(open, isLocked)
	}
	return s, errors.New("a delivery kept changing concurrently; retry the request")
}

// findUnfinished returns the tenant's unfinished deliveries among ids, sorted, and adds the
// states of the finished ones to ended.
func findUnfinished(ctx context.Context, tx pgx.Tx, tenant string, ids []notifier.DeliveryID, ended map[notifier.DeliveryID]notifier.State) (open []notifier.DeliveryID, err error) {
	const find = `SELECT d.nid, d.ordinal, coalesce(o.state, '') FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT FROM notification f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.tenant = $3 OFFSET 0) n
		CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal OFFSET 0) d
		LEFT JOIN LATERAL (SELECT * FROM outcome f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal OFFSET 0) o ON true`
	for day, its := range groupByDay(ids) {
		nids, chs := splitIDs(its)
		rows, _ := tx.Query(ctx, withDayBounds(find, day), nids, chs, tenant) // ForEachRow returns the error
		var id notifier.DeliveryID
		var state notifier.State
		_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&id.Notification), &id.Ordinal, &state}, func() error {
			if state == "" {
				open = append(open, id)
			} else {
				ended[id] = state
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(open, action.Compare)
	return open, nil
}

// toNIDs converts IDs to the type that the driver encodes as uuid.
func toNIDs(ids []notifier.ID) [][16]byte {
	nids := make([][16]byte, len(ids))
	for i, id := range ids {
		nids[i] = id
	}
	return nids
}

func splitIDs(ids []notifier.DeliveryID) (nids [][16]byte, chs []int32) {
	for _, id := range ids {
		nids, chs = append(nids, id.Notification), append(chs, int32(id.Ordinal))
	}
	return nids, chs
}

// lockWaitingRows locks the deliveries' rows in the later table and adds them to into.
func lockWaitingRows(ctx context.Context, tx pgx.Tx, ids []notifier.DeliveryID, into map[notifier.DeliveryID]*lockedRow) error {
	const lock = `SELECT ` + laterColumns + ` FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT * FROM later WHERE later.nid = s.nid AND later.ordinal = s.ordinal FOR UPDATE) q`
	nids, chs := splitIDs(ids)
	rows, _ := tx.Query(ctx, lock, nids, chs) // scanLockedRows returns the error
	return scanLockedRows(rows, func(h *lockedRow) { into[h.id] = h })
}
