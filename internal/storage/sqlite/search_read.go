package sqlite

import (
	"cmp"
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// Read loads the candidates that match the search's notification-level filters.
func (k *searchReader) Read(ctx context.Context, ids []notifier.ID) (seen []ledger.Seen, err error) {
	if !ledger.WantsDeliveries(k.s) && k.s.Fanout == "" {
		seen, ids = k.splitVerified(ids)
	}
	// One query for all could run for a long time without returning a row, and so without yielding.
	const perQuery = 250
	for part := range slices.Chunk(ids, perQuery) {
		found, err := k.readMatching(ctx, part)
		if err != nil {
			return nil, err
		}
		seen = append(seen, found...)
	}
	if len(seen) == 0 || !ledger.WantsDeliveries(k.s) {
		return seen, nil
	}
	return seen, k.addDeliveries(ctx, seen)
}

// splitVerified returns the candidates that need not be read again, with only their IDs set, and the rest.
func (k *searchReader) splitVerified(ids []notifier.ID) (seen []ledger.Seen, rest []notifier.ID) {
	seen = make([]ledger.Seen, 0, len(ids))
	for _, id := range ids {
		if k.verified[id] {
			seen = append(seen, ledger.Seen{Notification: notifier.Notification{ID: id}})
		} else {
			rest = append(rest, id)
		}
	}
	return seen, rest
}

// readMatching is like Read, but omits the deliveries.
func (k *searchReader) readMatching(ctx context.Context, ids []notifier.ID) (seen []ledger.Seen, err error) {
	const find = `SELECT n.nid, n.type, n.send_order, n.key FROM json_each(?) s CROSS JOIN notification n ON n.n = s.value
		WHERE n.tenant = ? AND ? IN ('', n.recipient) AND n.accepted_at >= ? AND n.accepted_at < ?
			AND (? = '' OR instr(n.key, ? || '/') = 1)`
	numbers, err := k.rowNumbersJSON(ids)
	if err != nil {
		return nil, err
	}
	err = k.yielder.queryEachRow(ctx, k.tx, find, func(scan func(...any) error) error {
		var nid []byte
		one := ledger.Seen{Notification: notifier.Notification{Tenant: k.s.Tenant}}
		err := scan(&nid, &one.Type, &one.Order, &one.Key)
		if one.ID = idFromBytes(nid); k.s.OfType(one.Type) {
			seen = append(seen, one)
		}
		return err
	}, numbers, k.s.Tenant, k.s.Recipient, toMicros(k.s.Since), toMicrosOrNever(k.s.Until), k.s.Fanout, k.s.Fanout)
	return seen, err
}

// addDeliveries adds the deliveries on the searched channel to seen.
func (k *searchReader) addDeliveries(ctx context.Context, seen []ledger.Seen) error {
	const ended = `SELECT o.nid, o.ordinal, coalesce(d.redrive_of + 1, 0), l.channel, l.account, ` + addressValueSQL + `, o.state, o.reason, o.provider_id, 0, o.finished_at,
			o.cause, o.maybe + (o.called AND o.outcome IN ` + ledger.MayHaveArrivedSQL + `), iif(o.called, o.owner, ''), ` + isCopySQL + `,
			iif(?, ` + awaitsReceiptSQL + `, false) FROM json_each(?) s
		CROSS JOIN notification n ON n.n = s.value CROSS JOIN outcome o ON o.nid = n.nid CROSS JOIN delivery d ON d.d = o.d CROSS JOIN lane l ON l.id = d.lane
		WHERE ? IN ('', l.channel)`
	open := `SELECT q.nid, q.ordinal, coalesce(d.redrive_of + 1, 0), l.channel, l.account, ` + addressValueSQL + `, CASE state WHEN 'pending' THEN state ELSE 'sending' END, ` + shownReasonSQL + `, '', due, 0, '', 0, '', ` + isCopySQL + `, false FROM json_each(?) s
		CROSS JOIN notification n ON n.n = s.value CROSS JOIN queue q ON q.nid = n.nid CROSS JOIN delivery d ON d.d = q.d CROSS JOIN lane l ON l.id = d.lane
		WHERE ? IN ('', l.channel)`
	of, ids := make(map[notifier.ID]*ledger.Seen, len(seen)), make([]notifier.ID, len(seen))
	for i := range seen {
		of[seen[i].ID], ids[i] = &seen[i], seen[i].ID
	}
	numbers, err := k.rowNumbersJSON(ids)
	if err != nil {
		return err
	}
	evidence := map[notifier.DeliveryID][]ledger.EvidenceSummary{}
	if ledger.WantsState(k.s) {
		if evidence, err = k.readEvidence(ctx, numbers); err != nil {
			return err
		}
	}
	add := func(scan func(...any) error) error {
		var nid []byte
		var d notifier.DeliveryState
		var address, message string
		var caller ledger.Owner
		var due, ended, original int64
		if err := scan(&nid, &d.ID.Ordinal, &original, &d.Channel, &d.Account, &address, &d.State, &d.Reason, &message, &due, &ended, &d.Cause, &d.PossibleEffects, &caller, &d.Copy, &d.AwaitReceipt); err != nil {
			return err
		}
		d.ID.Notification, d.NextAttemptAt = idFromBytes(nid), optionalTimeFromMicros(due)
		d.RedriveOf = originalDeliveryID(d.ID, original)
		if d.State.Finished() {
			d.EndedAt = fromMicros(ended)
			route.ApplyEvidence(&d, message, ledger.ApplicableEvidence(d.Channel, d.State, message, caller, evidence[d.ID]))
		}
		n := of[d.ID.Notification]
		n.Deliveries, n.Addresses = append(n.Deliveries, d), append(n.Addresses, address)
		return nil
	}
	channel := string(k.s.Channel)
	if k.s.Unreached {
		channel = "" // the classification needs all deliveries
	}
	if err := k.yielder.queryEachRow(ctx, k.tx, ended, add, k.s.Unreached, numbers, channel); err != nil {
		return err
	}
	return k.yielder.queryEachRow(ctx, k.tx, open, add, k.now, numbers, channel)
}

// readEvidence reads the evidence about the notifications' deliveries, such as receipts and resolutions.
func (k *searchReader) readEvidence(ctx context.Context, numbers string) (map[notifier.DeliveryID][]ledger.EvidenceSummary, error) {
	const find = `SELECT e.nid, e.ordinal, e.kind, e.outcome, e.reason, e.provider_id, e.started_at, e.at, e.owner, e.person FROM json_each(?) s
		CROSS JOIN notification n ON n.n = s.value CROSS JOIN evidence e ON e.nid = n.nid WHERE e.kind <> 'lookup_none' ORDER BY e.at`
	all := make(map[notifier.DeliveryID][]ledger.EvidenceSummary)
	err := k.yielder.queryEachRow(ctx, k.tx, find, func(scan func(...any) error) error {
		var (
			nid         []byte
			id          notifier.DeliveryID
			one         ledger.EvidenceSummary
			outcome     string
			started, at int64
		)
		if err := scan(&nid, &id.Ordinal, &one.Kind, &outcome, &one.Reason, &one.Message, &started, &at, &one.Owner, &one.By); err != nil {
			return err
		}
		id.Notification, one.At = idFromBytes(nid), fromMicros(cmp.Or(started, at))
		if err := one.Outcome.UnmarshalText([]byte(outcome)); err != nil {
			return err
		}
		all[id] = append(all[id], one)
		return nil
	}, numbers)
	return all, err
}
