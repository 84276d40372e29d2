package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/ledger"
)

// ended is a delivery that an operator resolves or redrives.
type ended struct {
	ledger.Standing
	id    notifier.DeliveryID
	terms int32
	lane  int16
	// redrivenAs is the ordinal of an earlier redrive, and next is the first unused ordinal.
	redrivenAs *uint16
	next       int64
	result     *action.Result
}

// lockNotifications serializes actions on the deliveries' notifications. It uses UPDATE,
// whose table lock also keeps retention from dropping the partition.
func lockNotifications(ctx context.Context, tx pgx.Tx, tenant string, ids []notifier.DeliveryID) error {
	const lock = `UPDATE notification SET repeats = repeats WHERE nid = ANY ($1) AND nid BETWEEN $day AND tenant = $2`
	nids, _ := split(ids)
	days := nidsByDay(nids)
	for _, day := range slices.Sorted(maps.Keys(days)) {
		if _, err := tx.Exec(ctx, onDay(lock, day), days[day], tenant); err != nil {
			return fmt.Errorf("lock notifications: %w", err)
		}
	}
	return nil
}

// readStandings fills in deliveries of one day and returns those that belong to the tenant.
// The result of the others is a not-found error.
func readStandings(ctx context.Context, tx pgx.Tx, tenant string, round []*ended) (found []*ended, err error) {
	const find = `SELECT s.i - 1, n.expires_at, coalesce(o.state, ''), o.finished_at, coalesce(o.maybe + (o.called AND o.outcome IN ('sent', 'unknown'))::int, 0),
			coalesce(o.ord, ''), d.content IS NULL, d.terms, d.lane, coalesce(o.reason, ''), coalesce(o.provider_id, ''), a.redriven_as, a.next
		FROM unnest($1::uuid[], $2::int[]) WITH ORDINALITY AS s(nid, ch, i)
		CROSS JOIN LATERAL (SELECT expires_at FROM notification f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.tenant = $3 OFFSET 0) n
		CROSS JOIN LATERAL (SELECT * FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ch = s.ch OFFSET 0) d
		CROSS JOIN LATERAL (SELECT min(f.ch) FILTER (WHERE f.redrive_of = s.ch) AS redriven_as, max(f.ch) + 1 AS next
			FROM delivery f WHERE f.nid = s.nid AND f.nid BETWEEN $day) a
		LEFT JOIN LATERAL (SELECT * FROM outcome f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ch = s.ch OFFSET 0) o ON true`
	ids, notFound := make([]notifier.DeliveryID, len(round)), ledger.NoSuch("delivery")
	for i, s := range round {
		ids[i], s.result.Err = s.id, notFound
	}
	nids, chs := split(ids)
	rows, err := queryRows[struct {
		Index      int
		Expires    pgtype.Timestamptz
		State      notifier.State
		Finished   pgtype.Timestamptz
		Maybe      int
		Order      notifier.Order
		NoContent  bool
		Terms      int32
		Lane       int16
		Reason     notifier.Reason
		ProviderID string
		RedrivenAs *uint16
		Next       int64
	}](ctx, tx, onDay(find, dayOf(nids[0])), nids, chs, tenant)
	if err != nil {
		return nil, err
	}
	evidence, err := readEvidence(ctx, tx, ids...)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		s := round[r.Index]
		s.Standing = ledger.Standing{Order: r.Order, State: r.State, Reason: r.Reason, FinishedAt: timeOf(r.Finished),
			ExpiresAt: timeOf(r.Expires), Maybe: r.Maybe, NoContent: r.NoContent}
		s.terms, s.lane, s.redrivenAs, s.next, s.result.Err = r.Terms, r.Lane, r.RedrivenAs, r.Next, nil
		s.ApplyEvidence(r.ProviderID, evidence[r.Index])
		found = append(found, s)
	}
	return found, nil
}

// readEvidence returns the evidence about each delivery, oldest first. The deliveries must be
// of one day.
func readEvidence(ctx context.Context, tx pgx.Tx, ids ...notifier.DeliveryID) ([][]ledger.Word, error) {
	const find = `SELECT s.i - 1, e.kind, e.outcome, e.reason, e.provider_id, coalesce(e.started_at, e.at)
		FROM unnest($1::uuid[], $2::int[]) WITH ORDINALITY AS s(nid, ch, i)
		CROSS JOIN LATERAL (SELECT * FROM evidence f WHERE f.nid = s.nid AND f.nid BETWEEN $day AND f.ch = s.ch OFFSET 0) e ORDER BY e.at`
	nids, chs := split(ids)
	rows, err := tx.Query(ctx, onDay(find, dayOf(nids[0])), nids, chs)
	if err != nil {
		return nil, err
	}
	all := make([][]ledger.Word, len(ids))
	var i int
	var e ledger.Word
	var outcome string
	_, err = pgx.ForEachRow(rows, []any{&i, &e.Kind, &outcome, &e.Reason, &e.Message, &e.At}, func() error {
		err := e.Outcome.UnmarshalText([]byte(outcome))
		all[i] = append(all[i], e)
		return err
	})
	return all, err
}
