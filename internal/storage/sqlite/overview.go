package sqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const hourMicros = 3600 * 1_000_000

// Unresolved returns a tenant's unhandled unknown and dead deliveries in groups, newest
// first. Its cost does not depend on the number of sent deliveries.
func (l *Ledger) Unresolved(ctx context.Context, tenant string) ([]ledger.UnresolvedGroup, error) {
	const (
		group = `SELECT type, channel, account, reason, finished_at / ?, count(*), min(finished_at) FROM (
			SELECT n.type, l.channel, l.account, o.reason, o.finished_at FROM outcome o INDEXED BY outcome_state
				CROSS JOIN notification n ON n.n = ` + outcomeParentSQL + ` CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane
			WHERE o.state = ? AND o.state <> 'sent' AND n.tenant = ? AND NOT EXISTS (SELECT 1 FROM evidence e WHERE e.nid = o.nid AND e.ordinal = o.ordinal AND `
		newest = `) ORDER BY o.nid DESC LIMIT ?) GROUP BY 1, 2, 3, 4, 5`
	)
	all, err := ledger.CollectUnresolved(func(state notifier.State, handled string, most int) (out []ledger.UnresolvedGroup, err error) {
		err = queryEachRow(ctx, l.reads, group+handled+newest, func(scan func(...any) error) error {
			var s ledger.UnresolvedGroup
			var hour, oldest int64
			err := scan(&s.Type, &s.Channel, &s.Account, &s.Reason, &hour, &s.Count, &oldest)
			s.Hour, s.Oldest = fromMicros(hour*hourMicros), fromMicros(oldest)
			out = append(out, s)
			return err
		}, hourMicros, state, tenant, most)
		return out, err
	})
	if err != nil {
		return nil, fmt.Errorf("list unresolved deliveries: %w", err)
	}
	return all, nil
}

// StoredDelivery returns the address, effect key, terms and content of a tenant's delivery,
// even if they are secret.
func (l *Ledger) StoredDelivery(ctx context.Context, tenant string, id notifier.DeliveryID) (*notifier.Delivery, error) {
	const find = `SELECT d.address, d.effect_key, d.content, ` + dictionarySQL + `, d.caps, t.json FROM (SELECT d, ordinal FROM queue WHERE nid = ? AND ordinal = ? UNION ALL SELECT d, ordinal FROM outcome WHERE nid = ? AND ordinal = ?) q
		CROSS JOIN notification n ON n.n = ` + queueParentSQL + ` CROSS JOIN delivery d ON d.d = q.d CROSS JOIN terms t ON t.id = d.terms WHERE n.tenant = ?`
	var address, effectKey, encodedTerms []byte
	var stored storedContent
	var caps string
	stmt, err := l.prepareRead(ctx, find)
	if err == nil {
		err = stmt.QueryRowContext(ctx, id.Notification[:], id.Ordinal, id.Notification[:], id.Ordinal, tenant).
			Scan(&address, &effectKey, &stored.content, &stored.hash, &stored.dictionary, &caps, &encodedTerms)
	}
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, ledger.NoSuch("delivery")
	case err != nil:
		return nil, fmt.Errorf("read the content of %v: %w", id, err)
	}
	var terms notifier.Terms
	if err := json.Unmarshal(encodedTerms, &terms); err != nil {
		return nil, fmt.Errorf("decode the policy settings of %v: %w", id, err)
	}
	if terms.Caps, err = ledger.DecodeCaps(caps); err != nil {
		return nil, fmt.Errorf("decode the caps of %v: %w", id, err)
	}
	d := &notifier.Delivery{ID: id, EffectKey: string(effectKey), Terms: terms}
	if d.Content, err = l.decompress(stored); err != nil {
		return nil, fmt.Errorf("read %v: %w", id, err)
	}
	if err := json.Unmarshal(address, &d.Address); err != nil {
		return nil, fmt.Errorf("decode the address of %v: %w", id, err)
	}
	return d, nil
}
