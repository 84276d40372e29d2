package sqlite

import (
	"context"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Lease leases up to limit due deliveries of a lane, each for its Terms.Lease, and increments their fences. Tenants and
// fan-outs take turns, each with its earliest deliveries. Expired deliveries are left for Expire.
func (l *Ledger) Lease(ctx context.Context, lane notifier.Lane, limit int, owner ledger.Owner) ([]ledger.Leased, error) {
	if limit <= 0 {
		return nil, nil
	}
	var out []ledger.Leased
	hashes := dictionaryHashes{}
	dictionaries := map[int64]*compression.Dictionary{}
	err := l.writeAndWait(ctx, func(w *writer) (err error) {
		if out, err = w.leaseFairly(lane, limit, owner, hashes); err != nil {
			return err
		}
		for _, hash := range hashes {
			if dictionaries[hash], err = loadDictionary(w.conn, &l.codec, hash); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("lease: %w", err)
	}
	// Decompress here, to keep the work off the writer's goroutine.
	for i := range out {
		out[i].Content, err = l.codec.Decompress(compression.Value{Bytes: out[i].Content, Dictionary: dictionaries[hashes[out[i].ID]]})
		out[i].Unreadable = errors.Join(out[i].Unreadable, err)
	}
	return out, nil
}

// dictionaryHashes has an entry for each leased delivery whose content needs a dictionary.
type dictionaryHashes map[notifier.DeliveryID]int64

// leaseDue leases up to limit due deliveries from the lane table's row id, which is lane or one of its sub-lanes.
func (w *writer) leaseDue(lane notifier.Lane, id int64, limit int, owner ledger.Owner, hashes dictionaryHashes) ([]ledger.Leased, error) {
	const (
		due = `SELECT q.nid, q.ordinal, q.fence, q.tries, q.maybe, q.fails, q.expires_at,
				d.terms, d.caps, d.address, d.content, d.collapse_id, d.effect_key, d.send_at,
				n.tenant, n.key, n.type, n.recipient, n.send_order, n.accepted_at, q.reason, d.redrive_of + 1, d.dictionary
			FROM queue q INDEXED BY queue_due CROSS JOIN delivery d ON d.d = q.d CROSS JOIN notification n ON n.n = ` + queueParentSQL + `
			WHERE q.state = 'pending' AND q.lane = ? AND q.due <= ? AND q.expires_at > ?
			ORDER BY q.due, q.nid, q.ordinal LIMIT ?`
		take = `UPDATE queue SET state = 'leased', reason = '', timed = 0, fence = fence + 1, permit_fence = NULL, owner = ?, ended = '',
				leased_at = ?, lease_until = ? WHERE nid = ? AND ordinal = ? AND state = 'pending' AND fence = ?`
	)
	now := toMicros(w.now)
	var out []ledger.Leased
	var terms []int64
	var caps []string
	err := w.forEachRow(due, func(r row) error {
		w.moved[queueGroup{id, notifier.StatePending, notifier.Reason(r.str(20))}]--
		out, terms, caps = append(out, scanLeased(r, lane)), append(terms, r.int(7)), append(caps, r.str(8))
		if hash := r.int(22); hash != 0 {
			hashes[out[len(out)-1].ID] = hash
		}
		return nil
	}, id, now, now, int64(limit))
	if err != nil {
		return nil, fmt.Errorf("find due deliveries: %w", err)
	}
	for i := range out {
		d := &out[i]
		if d.Terms, err = w.termsByID(terms[i], ""); err != nil {
			return nil, fmt.Errorf("lease %v: %w", d.ID, err)
		}
		d.Terms.Caps, err = ledger.DecodeCaps(caps[i])
		d.Unreadable = errors.Join(d.Unreadable, err, corrupt.CheckTerms(&d.Terms))
		n, err := w.exec(take, string(owner), now, toMicros(w.now.Add(d.Terms.Lease)), d.ID.Notification[:], int64(d.ID.Ordinal), d.Fence-1)
		if err != nil || n != 1 {
			return nil, fmt.Errorf("lease %v: %w", d.ID, errOrMissing(err))
		}
		if err := w.markSuppressed(d, ledger.RecipientEntry(d.Tenant, d.Recipient), ledger.AddressEntry(d.Tenant, d.Address.Value)); err != nil {
			return nil, err
		}
		d.LeasedAt = w.now
		w.leases[d.ID] = id
	}
	w.moved[queueGroup{id, notifier.StateSending, notifier.ReasonNone}] += int64(len(out))
	return out, w.markCancelled(out)
}

// scanLeased decodes a row of the lease query, except for its terms.
func scanLeased(r row, lane notifier.Lane) ledger.Leased {
	d := ledger.Leased{
		Fence: r.int(2) + 1, Tries: int(r.int(3)), Maybe: int(r.int(4)), Fails: int(r.int(5)),
		Delivery: notifier.Delivery{
			ID: deliveryID(r.bytes(0), r.int(1)), Lane: lane, ExpiresAt: r.time(6),
			Content: r.bytes(10), CollapseID: r.str(11), EffectKey: r.str(12), SendAt: r.time(13),
			Tenant: r.str(14), Key: r.str(15), Type: r.str(16), Recipient: r.str(17),
			Order: notifier.Order(r.str(18)), AcceptedAt: r.time(19),
		},
	}
	d.RedriveOf = originalDeliveryID(d.ID, r.int(21))
	d.Address, d.Unreadable = decodeAddress(r.str(9))
	return d
}

// Renew extends leases to Terms.Lease from now. This includes expired leases that have
// not been swept, because the fence proves that no other owner has intervened. Permits
// cannot be renewed.
func (l *Ledger) Renew(ctx context.Context, owner ledger.Owner, leases []ledger.LeaseID) ([]bool, error) {
	return writeEach(ctx, l, l.ops, owner, leases, (*writer).renewLease, func(h *ledger.LeaseID) string { return "renew the lease of " + h.ID.String() })
}

func (w *writer) renewLease(owner ledger.Owner, h *ledger.LeaseID) (bool, error) {
	const (
		mine = `SELECT d.terms FROM queue q CROSS JOIN delivery d ON d.d = q.d
			WHERE q.nid = ? AND q.ordinal = ? AND q.fence = ? AND q.owner = ? AND q.state = 'leased'`
		extend = `UPDATE queue SET lease_until = ? WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ? AND state = 'leased'`
	)
	nid, ch := h.ID.Notification[:], int64(h.ID.Ordinal)
	r, err := w.queryRow(mine, nid, ch, h.Fence, string(owner))
	if err != nil || r == nil {
		return false, err
	}
	t, err := w.termsByID(r.int(0), "")
	if err != nil {
		return false, err
	}
	n, err := w.exec(extend, toMicros(w.now.Add(t.Lease)), nid, ch, h.Fence, string(owner))
	return n == 1, err
}

// Permit authorizes claim-first provider calls. If the caller crashes after the
// commit, the sweep ends the delivery as unknown and it is never retried. Repeating the request while the permit is
// valid grants it again, so the caller must ensure that it calls the provider only once.
func (l *Ledger) Permit(ctx context.Context, owner ledger.Owner, permits []ledger.Permit) ([]bool, error) {
	return writeEach(ctx, l, l.permits, owner, permits, (*writer).grantPermit, func(p *ledger.Permit) string { return "permit " + p.ID.String() })
}

func (w *writer) grantPermit(owner ledger.Owner, p *ledger.Permit) (bool, error) {
	const (
		grant = `UPDATE queue SET state = 'sending', permit_fence = fence, lease_until = ?
			WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ? AND state = 'leased' AND send_order = 'claim_first'
			AND cancel = '' AND expires_at > ?`
		granted = `SELECT 1 FROM queue WHERE nid = ? AND ordinal = ? AND permit_fence = ? AND owner = ? AND state = 'sending'
			AND cancel = '' AND expires_at > ? AND lease_until > ?`
	)
	nid, ch, now := p.ID.Notification[:], int64(p.ID.Ordinal), toMicros(w.now)
	n, err := w.exec(grant, toMicros(w.now.Add(p.For)), nid, ch, p.Fence, string(owner), now)
	if err != nil || n == 1 {
		return n == 1, err
	}
	r, err := w.queryRow(granted, nid, ch, p.Fence, string(owner), now, now)
	return r != nil, err
}
