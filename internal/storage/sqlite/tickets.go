package sqlite

import (
	"context"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// ScanTickets returns a page of the messages whose receipts must be polled.
func (l *Ledger) ScanTickets(ctx context.Context, s ledger.TicketScan) (found []ledger.Ticket, next notifier.ID, err error) {
	const (
		pageEnd = `SELECT nid FROM outcome WHERE nid < ? ORDER BY nid DESC LIMIT 1 OFFSET ?`
		find    = `SELECT o.nid, o.ordinal, l.account, d.address, o.provider_id, o.finished_at, coalesce(t.json, ''),
				coalesce((SELECT min(reason) FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND +e.kind = 'receipt_rejected'), '')
			FROM outcome o CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane LEFT JOIN terms t ON t.id = d.terms
			WHERE o.nid >= ? AND o.nid < ? AND o.finished_at >= ? AND o.finished_at < ? AND o.state = 'sent' AND o.provider_id <> ''
				AND o.owner <> ? AND l.channel = ? ORDER BY o.nid DESC`
	)
	ends, err := queryAll(ctx, l.reads, "scan outcomes", pageEnd, func(nid *[]byte, scan func(...any) error) error {
		return scan(nid)
	}, s.Before[:], s.Rows-1)
	if err != nil {
		return nil, next, err
	}
	if len(ends) > 0 {
		next = idFromBytes(ends[0])
	}
	terms := corrupt.TermsCache{}
	found, err = queryAll(ctx, l.reads, "read tickets", find, func(t *ledger.Ticket, scan func(...any) error) error {
		var (
			nid              []byte
			ch, sentAt       int64
			address, encoded string
		)
		if err := scan(&nid, &ch, &t.Account, &address, &t.ProviderID, &sentAt, &encoded, &t.Failure); err != nil {
			return err
		}
		t.Delivery = deliveryID(nid, ch)
		t.Address = addressOrZero(address).Value
		t.SentAt = fromMicros(sentAt)
		t.GiveUpAfter = terms.Decode(encoded).GiveUpAfter
		return nil
	}, next[:], s.Before[:], toMicros(s.Since), toMicros(s.Until), string(s.Except), string(s.Channel))
	return found, next, err
}
