package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// Events returns up to limit events of a registered tenant that follow cursor.
func (l *Ledger) Events(ctx context.Context, tenant, cursor string, limit int) (page notifier.EventPage, err error) {
	const (
		unsubscribed = `EXISTS (SELECT 1 FROM unsubscription u WHERE u.nid = e.nid AND u.ordinal = e.ordinal AND u.seq <= e.seq)`

		bounds = `SELECT trimmed, trimmed_tag, head FROM event_feed WHERE tenant = ?`
		tagOf  = `SELECT tag FROM event WHERE tenant = ? AND seq = ?`
		list   = `SELECT e.seq, e.tag, e.at, e.nid, e.ordinal, e.type, e.channel, e.account, e.state, e.reason, e.complaint, ` + unsubscribed + `,
				coalesce(n.key, ''), ` + feed.ErasedSQL + `, coalesce(n.recipient, ''),
				coalesce(CASE WHEN e.reason = 'invalid_address' OR ` + unsubscribed + ` THEN (SELECT ` + addressValueSQL + ` FROM delivery d WHERE d.d = o.d) END, ''),
				` + feed.CauseSQL + feed.CauseEndSQL + `
			FROM event e LEFT JOIN outcome o ON o.nid = e.nid AND o.ordinal = e.ordinal LEFT JOIN notification n ON n.n = ` + outcomeParentSQL + `
			WHERE e.tenant = ? AND e.seq > ? ORDER BY e.seq LIMIT ?`
	)
	tx, err := l.reads.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return page, fmt.Errorf("read events: %w", err)
	}
	defer func() {
		if err = errors.Join(err, tx.Rollback()); err != nil {
			err = fmt.Errorf("read events: %w", err)
		}
	}()
	var b feed.Bounds
	if err := tx.QueryRowContext(ctx, bounds, tenant).Scan(&b.Trimmed.Sequence, &b.Trimmed.Tag, &b.Head); err != nil {
		return page, err
	}
	after, err := b.Seek(cursor, func(sequence int64) (tag int64, err error) {
		err = tx.QueryRowContext(ctx, tagOf, tenant, sequence).Scan(&tag)
		return tag, err
	})
	if err != nil {
		return page, err
	}
	var events []notifier.Event
	err = queryEachRow(ctx, tx, list, func(scan func(...any) error) error {
		var (
			e      notifier.Event
			p      feed.Position
			at     int64
			nid    []byte
			key    string
			erased bool
		)
		if err := scan(&p.Sequence, &p.Tag, &at, &nid, &e.Delivery.Ordinal, &e.Type, &e.Channel, &e.Account, &e.State, &e.Reason, &e.Complaint,
			&e.Unsubscribed, &key, &erased, &e.Recipient, &e.Address, &e.Cause); err != nil {
			return err
		}
		e.ID, e.Sequence, e.At = p.String(), p.Sequence, fromMicros(at)
		e.Notification, e.Delivery.Notification = idFromBytes(nid), idFromBytes(nid)
		feed.SetKey(&e, key, erased)
		events = append(events, e)
		return nil
	}, tenant, after.Sequence, limit)
	if err != nil {
		return page, err
	}
	err = feed.LinkResends(events, func(typ string, id notifier.ID) (string, error) {
		return readOriginalKey(ctx, tx, tenant, typ, id)
	})
	return b.Page(after, events), err
}

// FeedStatus returns the progress of publishing and of each tenant's webhooks.
func (l *Ledger) FeedStatus(ctx context.Context) (feed.Status, error) {
	read := `SELECT (SELECT at FROM event_inbox ORDER BY id LIMIT 1), f.tenant, f.head - f.pushed,
		CASE WHEN f.head > f.pushed THEN f.pushed ELSE 0 END,
		(SELECT at FROM event WHERE tenant = f.tenant AND seq = f.pushed + 1), ` + feed.LeasedSQL("?1", "?2") + `, f.failures, f.last_error,
		EXISTS (SELECT 1` + unpublishedUnsubscribesSQL + ` AND f.active_until > ?1) FROM event_feed f`
	s, now := feed.Status{Capturing: true, Tenants: map[string]feed.PushStatus{}}, l.now()
	err := queryEachRow(ctx, l.urgentReads, read, func(scan func(...any) error) error {
		var (
			unpublished, unpushed sql.NullInt64
			tenant                string
			p                     feed.PushStatus
		)
		if err := scan(&unpublished, &tenant, &p.Pending, &p.PendingAfter, &unpushed, &p.Leased, &p.Failures, &p.LastError, &s.Unpublished); err != nil {
			return err
		}
		if unpublished.Valid {
			s.Unpublished, s.PublishLag = true, max(0, now.Sub(fromMicros(unpublished.Int64)))
		}
		if unpushed.Valid {
			p.PushLag = max(0, now.Sub(fromMicros(unpushed.Int64)))
		}
		s.Tenants[tenant] = p
		return nil
	}, toMicros(now), toMicros(now.Add(feed.LeaseHorizon)))
	if err != nil {
		return feed.Status{}, fmt.Errorf("read event feed status: %w", err)
	}
	return s, nil
}
