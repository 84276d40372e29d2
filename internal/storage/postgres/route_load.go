package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// A transaction takes its locks in this order: notification, route, deliveries. To add a
// delivery, it must hold the first two.

// lockNotifications serializes actions on notifications. It uses UPDATE, whose table lock
// also keeps retention from dropping the partition. An empty tenant matches any.
func lockNotifications(ctx context.Context, tx pgx.Tx, tenant string, nids [][16]byte) error {
	const lock = `UPDATE notification SET repeats = repeats WHERE nid = ANY ($1) AND nid BETWEEN $day AND $2 IN ('', tenant)`
	days := groupNIDsByDay(nids)
	for _, day := range slices.Sorted(maps.Keys(days)) {
		if _, err := tx.Exec(ctx, withDayBounds(lock, day), days[day], tenant); err != nil {
			return fmt.Errorf("lock notifications: %w", err)
		}
	}
	return nil
}

// lockRoutes locks the open routes of notifications and returns their positions.
func lockRoutes(ctx context.Context, tx pgx.Tx, nids [][16]byte) (map[notifier.ID]route.Position, error) {
	const lock = `SELECT r.nid, r.hop, r.deadline, r.due, r.priority, coalesce(r.queued_for, '')
		FROM (SELECT DISTINCT unnest($1::uuid[]) ORDER BY 1) s(nid)
		CROSS JOIN LATERAL (SELECT * FROM route f WHERE f.nid = s.nid FOR UPDATE) r`
	rows, err := queryRows[struct {
		ID            [16]byte
		Hop           int
		Deadline, Due pgtype.Timestamptz
		Priority      notifier.Priority
		QueuedFor     string
	}](ctx, tx, lock, nids)
	positions := make(map[notifier.ID]route.Position, len(rows))
	for _, r := range rows {
		positions[r.ID] = route.Position{Hop: r.Hop, Deadline: timeOrZero(r.Deadline), Due: timeOrZero(r.Due), Priority: r.Priority, QueuedFor: r.QueuedFor}
	}
	return positions, err
}

// loaded holds notifications in the form that package route needs, and the locked rows of their unfinished deliveries.
type loaded struct {
	byID   map[notifier.ID]*route.Notification
	queued map[notifier.DeliveryID]*lockedRow
}

// loadNotifications locks the unfinished deliveries of notifications and reads them all. It
// omits notifications that do not exist or, unless tenant is empty, belong to another tenant.
func (l *Ledger) loadNotifications(ctx context.Context, tx pgx.Tx, tenant string, nids [][16]byte, positions map[notifier.ID]route.Position) (loaded, error) {
	all := loaded{map[notifier.ID]*route.Notification{}, map[notifier.DeliveryID]*lockedRow{}}
	days := groupNIDsByDay(nids)
	for _, day := range slices.Sorted(maps.Keys(days)) {
		rows, err := l.lockDeliveries(ctx, tx, tenant, days[day], all.queued)
		if err != nil {
			return all, err
		}
		var withEvidence []notifier.DeliveryID
		for i := range rows {
			if rows[i].HasEvidence {
				withEvidence = append(withEvidence, rows[i].id())
			}
		}
		evidence, err := readEvidence(ctx, tx, withEvidence...)
		if err != nil {
			return all, err
		}
		for i := range rows {
			r := &rows[i]
			d, err := l.decodeDelivery(ctx, tx, r, all.queued[r.id()])
			if err != nil {
				return all, err
			}
			if all.byID[r.ID] == nil {
				all.byID[r.ID] = &route.Notification{ID: r.ID, ExpiresAt: timeOrZero(r.NotificationExpiry), Position: positions[r.ID]}
			}
			var own []ledger.EvidenceSummary
			if r.HasEvidence {
				own, evidence = evidence[0], evidence[1:]
			}
			all.byID[r.ID].Add(d, r.ProviderID, ledger.ApplicableEvidence(d.Lane.Channel, r.State, r.ProviderID, r.Caller, own))
		}
	}
	return all, nil
}

// loadFailures sets the Failures of the deliveries that need them.
func (all loaded) loadFailures(ctx context.Context, tx pgx.Tx) error {
	const find = `SELECT a.nid, a.ordinal, a.fence, a.owner, a.finished_at FROM unnest($1::uuid[], $2::int[]) AS s(nid, ordinal)
		CROSS JOIN LATERAL (SELECT * FROM attempt_end f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal AND ` + route.FailureSQL + ` OFFSET 0) a
		ORDER BY a.fence`
	for day, ids := range groupByDay(all.findDeliveries((*route.Delivery).NeedsFailures)) {
		nids, chs := splitIDs(ids)
		rows, err := queryRows[struct {
			ID      [16]byte
			Ordinal int
			route.Failure
		}](ctx, tx, withDayBounds(find, day), nids, chs)
		if err != nil {
			return err
		}
		for _, r := range rows {
			d := all.byID[r.ID].Deliveries[r.Ordinal]
			d.Failures = append(d.Failures, r.Failure)
		}
	}
	return nil
}

func (all loaded) findDeliveries(match func(*route.Delivery) bool) (ids []notifier.DeliveryID) {
	for _, n := range all.byID {
		for _, d := range n.Deliveries {
			if match(d) {
				ids = append(ids, d.ID)
			}
		}
	}
	return ids
}

// deliveryRow is a result of the query in lockDeliveries. State is empty for an unfinished delivery.
type deliveryRow struct {
	ID                                            [16]byte
	Ordinal                                       uint16
	RedriveOf                                     *uint16
	Tenant                                        string
	Policy, Terms                                 int32
	Lane                                          int16
	EffectKey                                     []byte
	NoContent, HasEvidence                        bool
	NotificationExpiry, SendAt, Due, Expiry, Done pgtype.Timestamptz
	State                                         notifier.State
	Reason                                        notifier.Reason
	Cause                                         notifier.SuppressionCause
	ProviderID                                    string
	Caller                                        ledger.Owner
	Maybe                                         int
	HasUnknown, HasRejected, Unsent               bool
}

func (r *deliveryRow) id() notifier.DeliveryID {
	return notifier.DeliveryID{Notification: r.ID, Ordinal: r.Ordinal}
}

// lockDeliveries reads the deliveries of one day's notifications in order, and adds the locked
// rows of the unfinished ones to queued.
//
// Due is set only if it is in the future once the rows are locked. The transaction's time is too early to judge that, because
// a delivery may have been requeued without a delay since then.
func (l *Ledger) lockDeliveries(ctx context.Context, tx pgx.Tx, tenant string, nids [][16]byte, queued map[notifier.DeliveryID]*lockedRow) ([]deliveryRow, error) {
	const list = `SELECT d.nid, d.ordinal, d.redrive_of, n.tenant, n.policy, d.terms, d.lane, d.effect_key, d.content IS NULL, e.ordinal IS NOT NULL,
			n.expires_at, d.send_at, CASE WHEN r.due > ` + sqlNow + ` THEN r.due END, coalesce(r.expires_at, q.expires_at), o.finished_at,
			coalesce(o.state, ''), coalesce(o.reason, r.reason, ''), coalesce(o.cause, ''), coalesce(o.provider_id, ''),
			CASE WHEN o.called THEN o.owner ELSE '' END,
			coalesce(o.maybe + (o.called AND o.outcome IN ` + ledger.MayHaveArrivedSQL + `)::int, 0),
			coalesce(o.maybe > 0 OR o.called AND o.outcome = 'unknown', false),
			coalesce(o.called AND o.outcome IN ('rejected', 'invalid_address') OR o.tries > 0 AND EXISTS (SELECT 1 FROM attempt_end f
				WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = d.ordinal AND f.outcome = 'rejected' OFFSET 0), false),
			coalesce(o.called AND o.outcome = 'not_sent', false)
		FROM (SELECT DISTINCT unnest((SELECT $2::uuid[]))) s(nid)
		CROSS JOIN LATERAL (SELECT * FROM notification f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND $3 IN ('', f.tenant) OFFSET 0) n
		CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day OFFSET 0) d
		LEFT JOIN LATERAL (SELECT * FROM outcome f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = d.ordinal OFFSET 0) o ON true
		LEFT JOIN LATERAL (SELECT ordinal FROM evidence f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = d.ordinal LIMIT 1) e ON true
		LEFT JOIN LATERAL (SELECT * FROM later f WHERE o.state IS NULL AND f.nid = s.nid AND f.ordinal = d.ordinal OFFSET 0) r ON true
		LEFT JOIN LATERAL (SELECT * FROM queue f WHERE o.state IS NULL AND f.lane = d.lane AND f.nid = s.nid AND f.ordinal = d.ordinal OFFSET 0) q ON true
		ORDER BY d.nid, d.ordinal`
	// A delivery can change until it is locked, so read again after taking locks. See lockUnfinished for their order.
	for range maxLockRounds {
		rows, err := queryRows[deliveryRow](ctx, tx, withDayBounds(list, idDay(nids[0])), l.clockArgument(), nids, tenant)
		var unlocked []notifier.DeliveryID
		for i := range rows {
			if rows[i].State == "" && queued[rows[i].id()] == nil {
				unlocked = append(unlocked, rows[i].id())
			}
		}
		if err != nil || len(unlocked) == 0 {
			return rows, err
		}
		if err := lockWaitingRows(ctx, tx, unlocked, queued); err != nil {
			return nil, err
		}
		if unlocked = slices.DeleteFunc(unlocked, func(id notifier.DeliveryID) bool { return queued[id] != nil }); len(unlocked) > 0 {
			locked, err := l.lockQueueRows(ctx, tx, unlocked)
			if err != nil {
				return nil, err
			}
			maps.Copy(queued, locked)
		}
	}
	return nil, errors.New("a delivery kept changing concurrently; retry the request")
}

// decodeDelivery converts a row. h is nil if the delivery is finished.
func (l *Ledger) decodeDelivery(ctx context.Context, tx pgx.Tx, r *deliveryRow, h *lockedRow) (*route.Delivery, error) {
	policy, err := l.lookups.policyFor(ctx, tx, r.Policy)
	if err != nil {
		return nil, err
	}
	d := &route.Delivery{NoContent: r.NoContent, HasUnknown: r.HasUnknown, HasRejected: r.HasRejected, Unsent: r.Unsent, Due: timeOrZero(r.Due),
		Delivery: notifier.Delivery{ID: r.id(), RedriveOf: originalDeliveryID(r.id(), r.RedriveOf), Tenant: r.Tenant, Type: policy.typ, Order: policy.order,
			SendAt: timeOrZero(r.SendAt), ExpiresAt: timeOrZero(r.Expiry)},
		View: notifier.DeliveryState{State: r.State, Reason: r.Reason, Cause: r.Cause, PossibleEffects: r.Maybe, EndedAt: timeOrZero(r.Done)}}
	if h != nil {
		d.SetQueued(&h.Course, h.fence, h.status != statusPending, h.status == statusSending)
	}
	d.EffectKey, _ = unpackString(r.EffectKey) // only a lease reports an unreadable delivery
	if d.Lane, err = l.lookups.laneFor(ctx, tx, r.Lane); err != nil {
		return nil, err
	}
	d.Terms, err = l.lookups.termsFor(ctx, tx, r.Terms, "")
	return d, err
}

// readEvidence returns the evidence about each delivery, oldest first. The deliveries must be
// of one day.
func readEvidence(ctx context.Context, tx pgx.Tx, ids ...notifier.DeliveryID) ([][]ledger.EvidenceSummary, error) {
	const find = `SELECT s.i - 1, e.kind, e.outcome, e.reason, e.provider_id, coalesce(e.started_at, e.at), e.person, e.owner, e.expires_at
		FROM unnest($1::uuid[], $2::int[]) WITH ORDINALITY AS s(nid, ordinal, i)
		CROSS JOIN LATERAL (SELECT * FROM evidence f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ordinal = s.ordinal OFFSET 0) e ORDER BY e.at`
	if len(ids) == 0 {
		return nil, nil
	}
	nids, chs := splitIDs(ids)
	rows, _ := tx.Query(ctx, withDayBounds(find, idDay(nids[0])), nids, chs) // ForEachRow returns the error
	all := make([][]ledger.EvidenceSummary, len(ids))
	var i int
	var e ledger.EvidenceSummary
	var outcome string
	var expires pgtype.Timestamptz
	_, err := pgx.ForEachRow(rows, []any{&i, &e.Kind, &outcome, &e.Reason, &e.Message, &e.At, &e.By, &e.Owner, &expires}, func() error {
		e.ExpiresAt = timeOrZero(expires)
		err := e.Outcome.UnmarshalText([]byte(outcome))
		all[i] = append(all[i], e)
		return err
	})
	return all, err
}

// queryRows scans each row of a query into the fields of a T, by position.
func queryRows[T any](ctx context.Context, db querier, query string, args ...any) ([]T, error) {
	rows, _ := db.Query(ctx, query, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[T])
}
