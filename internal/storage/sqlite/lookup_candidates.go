package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// LookupCandidates returns up to limit deliveries with UnknownLookup that ended unknown at or
// after since and have neither been confirmed as sent nor looked up.
func (l *Ledger) LookupCandidates(ctx context.Context, since time.Time, limit int) ([]ledger.LookupCandidate, error) {
	const find = `SELECT o.nid, o.ordinal, o.fence, o.finished_at, l.channel, l.account, l.priority, t.json, d.caps, d.address, d.content,
			d.collapse_id, d.effect_key, d.send_at, n.tenant, n.key, n.type, n.recipient, n.send_order, n.accepted_at, d.redrive_of + 1, ` + dictionarySQL + `
		FROM outcome o CROSS JOIN delivery d ON d.d = o.d CROSS JOIN terms t ON t.id = d.terms
			CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + ` CROSS JOIN lane l ON l.id = d.lane
		WHERE o.state = 'unknown' AND o.finished_at >= ? AND ` + termsSQL + ` ->> '$.unknown' = 'lookup' AND d.content IS NOT NULL
			AND NOT EXISTS (SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal
				AND (e.kind = 'lookup_none' OR ` + ledger.ResolvesUnknownSQL + `))
		ORDER BY o.finished_at LIMIT ? + 0`
	var out []ledger.LookupCandidate
	err := queryEachRow(ctx, preparedReads{l}, find, func(scan func(...any) error) error {
		var (
			u                            ledger.LookupCandidate
			nid                          []byte
			ch                           int64
			finished, sendAt, acceptedAt int64
			terms, caps, address         string
			of                           sql.NullInt64
			stored                       storedContent
		)
		err := scan(&nid, &ch, &u.Fence, &finished, &u.Lane.Channel, &u.Lane.Account, &u.Lane.Priority, &terms, &caps, &address, &stored.content,
			&u.CollapseID, &u.EffectKey, &sendAt, &u.Tenant, &u.Key, &u.Type, &u.Recipient, &u.Order, &acceptedAt, &of, &stored.hash, &stored.dictionary)
		if err != nil {
			return err
		}
		u.ID, u.Lane = deliveryID(nid, ch), flow.Base(u.Lane)
		u.RedriveOf = originalDeliveryID(u.ID, of.Int64)
		u.FinishedAt, u.SendAt, u.AcceptedAt = fromMicros(finished), fromMicros(sendAt), fromMicros(acceptedAt)
		var errs [4]error
		u.Content, errs[0] = l.decompress(stored)
		u.Address, errs[1] = decodeAddress(address)
		u.Terms, errs[2] = corrupt.DecodeTerms([]byte(terms))
		u.Terms.Caps, errs[3] = ledger.DecodeCaps(caps)
		if errors.Join(errs[:]...) == nil { // an unreadable delivery cannot be looked up, and stays unknown
			out = append(out, u)
		}
		return nil
	}, toMicros(since), limit)
	if err != nil {
		return nil, fmt.Errorf("find unknown outcomes: %w", err)
	}
	return out, nil
}
