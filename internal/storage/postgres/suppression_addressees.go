package postgres

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
)

// Addressees returns the addressee of each delivery of a tenant's notifications.
func (l *Ledger) Addressees(ctx context.Context, tenant string, ids []notifier.ID) (out []addressee.Addressee, err error) {
	for day, nids := range groupNIDsByDay(toNIDs(ids)) {
		found, err := l.readAddressees(ctx, tenant, day, nids)
		if err != nil {
			return nil, fmt.Errorf("read addressees: %w", err)
		}
		out = append(out, found...)
	}
	return out, nil
}

func (l *Ledger) readAddressees(ctx context.Context, tenant string, day int64, nids [][16]byte) ([]addressee.Addressee, error) {
	const find = `SELECT s.nid, d.ordinal, n.recipient, d.address, n.policy, d.terms FROM unnest($1::uuid[]) s(nid)
		CROSS JOIN LATERAL (SELECT tenant, recipient, policy FROM notification WHERE nid = s.nid AND nid BETWEEN $day OFFSET 0) n
		CROSS JOIN LATERAL (SELECT ordinal, address, terms FROM delivery WHERE nid = s.nid AND nid BETWEEN $day OFFSET 0) d WHERE n.tenant = $2`
	rows, err := queryRows[struct {
		ID            [16]byte
		Ordinal       uint16
		Recipient     string
		Address       []byte
		Policy, Terms int32
	}](ctx, l.reads, withDayBounds(find, day), nids, sanitizeText(tenant))
	if err != nil {
		return nil, err
	}
	out := make([]addressee.Addressee, len(rows))
	for i, r := range rows {
		policy, err := l.lookups.policyFor(ctx, l.reads, r.Policy)
		if err != nil {
			return nil, err
		}
		terms, err := l.lookups.termsFor(ctx, l.reads, r.Terms, "")
		if err != nil {
			return nil, err
		}
		out[i] = addressee.Addressee{Delivery: notifier.DeliveryID{Notification: r.ID, Ordinal: r.Ordinal}, Type: policy.typ,
			Recipient: r.Recipient, Address: addressOrZero(r.Address).Value, Copy: terms.Copy}
	}
	return out, nil
}
