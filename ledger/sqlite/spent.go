package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger"
)

// Spent calls yield for each send that counts against a frequency cap since the given time: an attempt that may have
// arrived or is in flight. A send's time is the start of the attempt or, if unknown, of the lease. Spent stops at the
// first error from yield and returns it.
func (l *Ledger) Spent(ctx context.Context, since time.Time, yield func(notifier.Spent) error) error {
	const spent = `WITH fallback AS MATERIALIZED (SELECT id, json ->> '$.hop' AS hop FROM terms t WHERE ` + termsSQL + ` ->> '$.fallback')
		SELECT s.nid, s.ch, s.unit, s.at, l.channel, d.caps, d.redrive_of + 1, coalesce(f.hop, 0) FROM (
			SELECT nid, ch, d, unit, spent_at AS at FROM outcome WHERE spent_at IS NOT NULL AND spent_at >= ?
			UNION ALL SELECT nid, ch, d, unit, spent_at FROM attempt WHERE spent_at IS NOT NULL AND spent_at >= ?
			UNION ALL SELECT nid, ch, d, maybe + 1, leased_at FROM queue WHERE capped AND leased_at >= ?
				AND (state = 'sending' OR state = 'leased' AND ord <> 'claim_first')
		) s CROSS JOIN delivery d ON d.d = s.d CROSS JOIN lane l ON l.id = d.lane LEFT JOIN fallback f ON f.id = d.terms`
	from := toMicros(since)
	err := queryEachRow(ctx, l.reads, spent, func(scan func(...any) error) error {
		var (
			nid     []byte
			ch, at  int64
			n, hop  int
			channel notifier.Channel
			caps    string
			of      sql.NullInt64
		)
		if err := scan(&nid, &ch, &n, &at, &channel, &caps, &of, &hop); err != nil {
			return err
		}
		id := deliveryID(nid, ch)
		d := notifier.Delivery{ID: id, Lane: notifier.Lane{Channel: channel}, RedriveOf: originalDeliveryID(id, of.Int64)}
		d.Terms.Fallback, d.Terms.Hop = hop > 0, hop
		return ledger.EachSpent(&d, caps, n, fromMicros(at), yield)
	}, from, from, from)
	if err != nil {
		return fmt.Errorf("read frequency cap usage: %w", err)
	}
	return nil
}
