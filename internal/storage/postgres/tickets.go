package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// ScanTickets returns a page of the messages whose receipts must be polled.
func (l *Ledger) ScanTickets(ctx context.Context, s ledger.TicketScan) (found []ledger.Ticket, next notifier.ID, err error) {
	const (
		pageEnd = `SELECT nid FROM outcome WHERE nid < $1 ORDER BY nid DESC LIMIT 1 OFFSET $2`
		find    = `SELECT o.nid, o.ordinal, l.account, d.address, o.provider_id, o.finished_at, coalesce(t.body, ''), coalesce(e.reason, '')
			FROM (SELECT nid, ordinal, lane, provider_id, finished_at FROM outcome WHERE nid >= $1 AND nid < $2 AND finished_at >= $3 AND finished_at < $4
				AND state = 'sent' AND provider_id <> '' AND owner <> $5 AND lane IN (SELECT id FROM lane WHERE channel = $6) OFFSET 0) o
			CROSS JOIN LATERAL (SELECT address, terms FROM delivery WHERE nid = o.nid AND ordinal = o.ordinal OFFSET 0) d
			LEFT JOIN LATERAL (SELECT reason FROM evidence WHERE nid = o.nid AND ordinal = o.ordinal AND kind = 'receipt_rejected' LIMIT 1) e ON true
			JOIN lane l ON l.id = o.lane LEFT JOIN terms t ON t.id = d.terms ORDER BY o.nid DESC`
	)
	ends, err := queryRows[struct{ ID [16]byte }](ctx, l.reads, pageEnd, [16]byte(s.Before), s.Rows-1)
	if err != nil {
		return nil, next, fmt.Errorf("scan outcomes: %w", err)
	}
	if len(ends) > 0 {
		next = ends[0].ID
	}
	rows, err := queryRows[struct {
		ID         [16]byte
		Ordinal    uint16
		Account    string
		Address    []byte
		ProviderID string
		SentAt     time.Time
		Terms      string
		Failure    notifier.Reason
	}](ctx, l.reads, find, [16]byte(next), [16]byte(s.Before), s.Since, s.Until, string(s.Except), string(s.Channel))
	if err != nil {
		return nil, next, fmt.Errorf("read tickets: %w", err)
	}
	terms := corrupt.TermsCache{}
	for _, r := range rows {
		found = append(found, ledger.Ticket{
			Delivery: notifier.DeliveryID{Notification: r.ID, Ordinal: r.Ordinal}, Account: r.Account, Address: addressOrZero(r.Address).Value,
			ProviderID: r.ProviderID, SentAt: r.SentAt.UTC(), GiveUpAfter: terms.Decode(r.Terms).GiveUpAfter, Failure: r.Failure,
		})
	}
	return found, next, nil
}
