package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Spent calls yield for each send that counts against a frequency cap since the given time: an attempt that may have
// arrived or is in flight. A send's time is the start of the attempt or, if unknown, of the lease. Spent stops at the
// first error from yield and returns it.
func (l *Ledger) Spent(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error {
	const spent = `SELECT s.nid, s.ordinal, s.unit, s.at, l.channel, d.caps, d.redrive_of + 1, d.send_at, coalesce(t.json, '') FROM (
			SELECT nid, ordinal, d, unit, spent_at AS at FROM outcome WHERE spent_at IS NOT NULL AND spent_at >= ?
			UNION ALL SELECT nid, ordinal, d, unit, spent_at FROM attempt WHERE spent_at IS NOT NULL AND spent_at >= ?
			UNION ALL SELECT nid, ordinal, d, maybe + 1, leased_at FROM queue WHERE capped AND leased_at >= ?
				AND (state = 'sending' OR state = 'leased' AND send_order <> 'claim_first')
		) s CROSS JOIN delivery d ON d.d = s.d CROSS JOIN lane l ON l.id = d.lane LEFT JOIN terms t ON t.id = d.terms`
	from, terms := toMicros(since), corrupt.TermsCache{}
	err := queryEachRow(ctx, l.urgentReads, spent, func(scan func(...any) error) error {
		var (
			nid            []byte
			ch, at, sendAt int64
			n              int
			channel        notifier.Channel
			caps, encoded  string
			of             sql.NullInt64
		)
		if err := scan(&nid, &ch, &n, &at, &channel, &caps, &of, &sendAt, &encoded); err != nil {
			return err
		}
		id := deliveryID(nid, ch)
		d := notifier.Delivery{ID: id, Lane: notifier.Lane{Channel: channel}, RedriveOf: originalDeliveryID(id, of.Int64), SendAt: fromMicros(sendAt), Terms: terms.Decode(encoded)}
		return ledger.EachSpent(&d, caps, n, fromMicros(at), yield)
	}, from, from, from)
	if err != nil {
		return fmt.Errorf("read frequency cap usage: %w", err)
	}
	return nil
}

// eachLeasedUnit calls yield for each cap that the current attempt of a leased delivery counts against.
func (w *writer) eachLeasedUnit(h *queueRow, yield func(ledger.Spent) error) error {
	const find = `SELECT l.channel, d.caps, d.redrive_of + 1, coalesce(t.json, '')
		FROM delivery d CROSS JOIN lane l ON l.id = d.lane LEFT JOIN terms t ON t.id = d.terms WHERE d.d = ?`
	r, err := w.queryRow(find, h.d)
	if err != nil || r == nil {
		return err
	}
	d := notifier.Delivery{
		ID: h.id, Lane: notifier.Lane{Channel: notifier.Channel(r.str(0))},
		RedriveOf: originalDeliveryID(h.id, r.int(2)), Terms: corrupt.TermsCache{}.Decode(r.str(3)),
	}
	return ledger.EachSpent(&d, r.str(1), h.Maybe+1, fromMicros(h.leasedAt), yield)
}
