package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// Events returns up to limit events of a registered tenant that follow cursor.
func (l *Ledger) Events(ctx context.Context, tenant, cursor string, limit int) (page notifier.EventPage, err error) {
	const (
		bounds = `SELECT trimmed, trimmed_tag, head FROM event_feed WHERE tenant = $1`
		tagOf  = `SELECT tag FROM event WHERE tenant = $1 AND seq = $2`
		list   = `SELECT seq, tag, at, nid, ordinal, type, channel, account, state, reason, complaint,
				EXISTS (SELECT 1 FROM unsubscription u WHERE u.nid = e.nid AND u.ordinal = e.ordinal AND u.seq <= e.seq OFFSET 0) FROM event e
			WHERE tenant = $1 AND seq > $2 AND seq <= $3 ORDER BY seq`
	)
	err = pgx.BeginTxFunc(ctx, l.reads, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		var b feed.Bounds
		if err := tx.QueryRow(ctx, bounds, tenant).Scan(&b.Trimmed.Sequence, &b.Trimmed.Tag, &b.Head); err != nil {
			return err
		}
		after, err := b.Seek(cursor, func(sequence int64) (tag int64, err error) {
			err = tx.QueryRow(ctx, tagOf, tenant, sequence).Scan(&tag)
			return tag, err
		})
		if err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, list, tenant, after.Sequence, after.Sequence+int64(limit)) // CollectRows returns the error
		events, err := pgx.CollectRows(rows, scanEvent)
		if err != nil {
			return err
		}
		page = b.Page(after, events)
		if err := joinRecipients(ctx, tx, page.Events); err != nil {
			return err
		}
		return feed.LinkResends(page.Events, func(typ string, id notifier.ID) (string, error) {
			return readOriginalKey(ctx, tx, tenant, typ, id)
		})
	})
	if err != nil {
		return notifier.EventPage{}, fmt.Errorf("read events: %w", err)
	}
	return page, nil
}

func scanEvent(row pgx.CollectableRow) (e notifier.Event, err error) {
	var p feed.Position
	err = row.Scan(&p.Sequence, &p.Tag, &e.At, (*[16]byte)(&e.Notification), &e.Delivery.Ordinal, &e.Type, &e.Channel, &e.Account, &e.State, &e.Reason,
		&e.Complaint, &e.Unsubscribed)
	e.ID, e.Sequence, e.At, e.Delivery.Notification = p.String(), p.Sequence, e.At.UTC(), e.Notification
	return e, err
}

// joinRecipients fills in each event's idempotency key, recipient, cause and any invalid or unsubscribed address, if its
// notification still exists.
func joinRecipients(ctx context.Context, tx pgx.Tx, events []notifier.Event) error {
	const join = `SELECT e.i - 1, n.key, ` + feed.ErasedSQL + `, n.recipient,
			CASE WHEN e.shown THEN (SELECT address FROM delivery WHERE nid = e.nid AND ordinal = e.ordinal AND nid BETWEEN $day) END,
			coalesce((SELECT ` + feed.CauseSQL + ` AND v.nid BETWEEN $day OFFSET 0` + feed.CauseEndSQL + ` FROM outcome o
				WHERE (e.shown OR e.state = 'suppressed') AND o.nid = e.nid AND o.ordinal = e.ordinal AND o.nid BETWEEN $day), '')
		FROM unnest($1::uuid[], $2::int[], $3::boolean[], $4::text[], $5::text[]) WITH ORDINALITY e(nid, ordinal, shown, state, reason, i)
		CROSS JOIN LATERAL (SELECT key, label, recipient FROM notification WHERE nid = e.nid AND nid BETWEEN $day OFFSET 0) n`
	days := map[int64][]*notifier.Event{}
	for i := range events {
		day := idDay(events[i].Notification)
		days[day] = append(days[day], &events[i])
	}
	for day, events := range days {
		nids, ordinals, shown := make([][16]byte, len(events)), make([]int32, len(events)), make([]bool, len(events))
		states, reasons := make([]string, len(events)), make([]string, len(events))
		for i, e := range events {
			states[i], reasons[i] = string(e.State), string(e.Reason)
			nids[i], ordinals[i], shown[i] = e.Notification, int32(e.Delivery.Ordinal), e.Reason == notifier.ReasonInvalidAddress || e.Unsubscribed
		}
		rows, _ := tx.Query(ctx, withDayBounds(join, day), nids, ordinals, shown, states, reasons) // ForEachRow returns the error
		var (
			i              int
			key, recipient string
			erased         bool
			packed         []byte
			cause          notifier.SuppressionCause
		)
		_, err := pgx.ForEachRow(rows, []any{&i, &key, &erased, &recipient, &packed, &cause}, func() error {
			feed.SetKey(events[i], key, erased)
			events[i].Recipient, events[i].Address, events[i].Cause = recipient, addressOrZero(packed).Value, cause
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// FeedStatus returns the progress of publishing and of each tenant's webhooks.
func (l *Ledger) FeedStatus(ctx context.Context) (feed.Status, error) {
	read := `SELECT ` + sqlNow + `, ` + capturingSQL + `, (SELECT at FROM event_inbox ORDER BY id LIMIT 1), f.tenant, f.head - f.pushed,
			CASE WHEN f.head > f.pushed THEN f.pushed ELSE 0 END,
			coalesce((SELECT at FROM event WHERE tenant = f.tenant AND seq = f.pushed + 1), ` + sqlNow + `), ` + pushLeasedSQL("$2") + `, f.failures, f.last_error,
			EXISTS (SELECT 1` + unpublishedUnsubscribesSQL + ` AND f.active_until > ` + sqlNow + `)
		FROM event_feed f`
	var (
		s             = feed.Status{Tenants: map[string]feed.PushStatus{}}
		now, unpushed time.Time
		unpublished   *time.Time
		tenant        string
		p             feed.PushStatus
	)
	rows, _ := l.hot.Query(ctx, read, l.clockArgument(), feed.LeaseHorizon.Milliseconds()) // ForEachRow returns the error
	columns := []any{&now, &s.Capturing, &unpublished, &tenant, &p.Pending, &p.PendingAfter, &unpushed, &p.Leased, &p.Failures, &p.LastError, &s.Unpublished}
	_, err := pgx.ForEachRow(rows, columns, func() error {
		p.PushLag = max(0, now.Sub(unpushed))
		s.Tenants[tenant] = p
		return nil
	})
	if err != nil {
		return feed.Status{}, fmt.Errorf("read event feed status: %w", err)
	}
	if unpublished != nil {
		s.Unpublished, s.PublishLag = true, max(0, now.Sub(*unpublished))
	}
	return s, nil
}
