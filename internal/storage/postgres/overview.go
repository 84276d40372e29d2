package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Unresolved returns a tenant's unhandled unknown and dead deliveries in groups, newest
// first. Its cost does not depend on the number of sent deliveries.
func (l *Ledger) Unresolved(ctx context.Context, tenant string) (all []ledger.UnresolvedGroup, err error) {
	const (
		group = `SELECT p.type, l.channel, l.account, s.reason, date_trunc('hour', s.finished_at, 'UTC'), count(*), min(s.finished_at) FROM (
			SELECT o.lane, o.reason, o.finished_at, n.policy FROM outcome o
				CROSS JOIN LATERAL (SELECT tenant, policy FROM notification n WHERE n.nid = o.nid OFFSET 0) n
			WHERE (o.state, o.nid) >= (@state::text, @first::uuid) AND (o.state, o.nid) <= (@state::text, @last::uuid) AND o.state <> 'sent'
				AND n.tenant = @tenant AND NOT EXISTS (SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND `
		newest = ` OFFSET 0) ORDER BY o.state DESC, o.nid DESC LIMIT @most) s JOIN lane l ON l.id = s.lane JOIN policy p ON p.id = s.policy GROUP BY 1, 2, 3, 4, 5`
	)
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		if _, err := tx.Exec(ctx, reusePlansSQL); err != nil {
			return err
		}
		all, err = ledger.CollectUnresolved(func(state notifier.State, handled string, most int) (out []ledger.UnresolvedGroup, err error) {
			rows, _ := tx.Query(ctx, group+handled+newest, pgx.NamedArgs{"tenant": sanitizeText(tenant), "state": state, "most": most,
				"first": [16]byte{}, "last": maxDeliveryKey.nid}) // ForEachRow returns the error
			var s ledger.UnresolvedGroup
			_, err = pgx.ForEachRow(rows, []any{&s.Type, &s.Channel, &s.Account, &s.Reason, &s.Hour, &s.Count, &s.Oldest}, func() error {
				s.Hour, s.Oldest = s.Hour.UTC(), s.Oldest.UTC()
				out = append(out, s)
				return nil
			})
			return out, err
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list unresolved deliveries: %w", err)
	}
	return all, nil
}

// StoredDelivery returns the address, effect key, terms and content of a tenant's delivery,
// even if they are secret.
func (l *Ledger) StoredDelivery(ctx context.Context, tenant string, id notifier.DeliveryID) (*notifier.Delivery, error) {
	const find = `SELECT d.address, d.effect_key, d.content, coalesce(d.dictionary, 0), d.terms, d.caps FROM notification n JOIN delivery d ON d.nid = n.nid
		WHERE n.nid = $1 AND n.nid BETWEEN $day AND d.nid = $1 AND d.nid BETWEEN $day AND d.ordinal = $2 AND n.tenant = $3`
	var address, effectKey, c []byte
	var caps string
	var dictionary int64
	var termsID int32
	statements := new(pgx.Batch)
	statements.Queue(readByKeySQL)
	read := statements.Queue(withDayBounds(find, idDay(id.Notification)), [16]byte(id.Notification), id.Ordinal, sanitizeText(tenant))
	read.QueryRow(func(row pgx.Row) error { return row.Scan(&address, &effectKey, &c, &dictionary, &termsID, &caps) })
	err := l.urgentReads.SendBatch(ctx, statements).Close()
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, ledger.NoSuch("delivery")
	case err != nil:
		return nil, fmt.Errorf("read the content of %v: %w", id, err)
	}
	terms, err := l.lookups.termsFor(ctx, l.urgentReads, termsID, caps)
	if err != nil {
		return nil, fmt.Errorf("read the policy settings of %v: %w", id, err)
	}
	d := &notifier.Delivery{ID: id, Terms: terms}
	if d.Content, err = l.decompress(ctx, l.urgentReads, c, dictionary); err != nil {
		return nil, fmt.Errorf("read %v: %w", id, err)
	}
	if d.EffectKey, err = unpackString(effectKey); err != nil {
		return nil, fmt.Errorf("decode the effect key of %v: %w", id, err)
	}
	if d.Address, err = unpackAddress(address); err != nil {
		return nil, fmt.Errorf("decode the address of %v: %w", id, err)
	}
	return d, nil
}
