package sqlite

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// Accept stores each intent, or returns the notification that already has its
// idempotency key. The key, notification and deliveries are committed together.
func (l *Ledger) Accept(ctx context.Context, intents []ledger.Intent) ([]ledger.Stored, error) {
	for i := range intents {
		if n := len(intents[i].Deliveries); n > math.MaxUint16 || (n == 0) != intents[i].ReplayOnly {
			return nil, fmt.Errorf("accept idempotency key %q: the notification has %d deliveries; 1 to %d are allowed", intents[i].Key, n, math.MaxUint16)
		}
		if err := route.CheckIntent(&intents[i]); err != nil {
			return nil, fmt.Errorf("accept key %q: %w", intents[i].Key, err)
		}
	}
	if len(intents) == 0 {
		return nil, nil
	}
	out, contents := make([]ledger.Stored, len(intents)), make([][]compression.Value, len(intents))
	for i := range intents {
		contents[i] = l.codec.Compress(intents[i].Deliveries, intents[i].Dictionaries)
	}
	dictionaries := compression.DictionariesOf(contents)
	err := l.writeAndWait(ctx, func(w *writer) error {
		if err := w.storeDictionaries(dictionaries); err != nil {
			return err
		}
		for i := range intents {
			var err error
			if out[i], err = w.acceptIntent(&intents[i], contents[i]); err != nil {
				return fmt.Errorf("accept key %q: %w", intents[i].Key, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// acceptIntent stores one intent. If its idempotency key is still in use, nothing is queued, because the original
// deliveries may have been sent.
func (w *writer) acceptIntent(in *ledger.Intent, contents []compression.Value) (ledger.Stored, error) {
	const win = `INSERT INTO idem (tenant, key, n, keep_until) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING`
	if in.ReplayOnly {
		return w.recordReplay(in)
	}
	outdated, err := w.isOutdatedResend(in)
	if err != nil {
		return ledger.Stored{}, fmt.Errorf("read the original of the resend: %w", err)
	}
	if outdated {
		first, err := w.recordReplay(in)
		first.Outdated = !first.Replayed
		return first, err
	}
	keepUntil := slices.MaxFunc([]time.Time{in.SendAt, in.ExpiresAt, w.now}, time.Time.Compare).Add(in.KeepFor).UnixMicro()
	n := w.next
	won, err := w.exec(win, in.Tenant, in.Key, n, keepUntil)
	if err != nil {
		return ledger.Stored{}, fmt.Errorf("insert idempotency key: %w", err)
	}
	if won == 0 {
		if first, err := w.recordReplay(in); err != nil || first.Replayed {
			return first, err
		}
		const again = `UPDATE idem SET n = ?, keep_until = ? WHERE tenant = ? AND key = ?`
		if _, err := w.exec(again, n, keepUntil, in.Tenant, in.Key); err != nil {
			return ledger.Stored{}, fmt.Errorf("reuse expired idempotency key: %w", err)
		}
	}
	w.next += int64(len(in.Deliveries))
	return w.insertNotification(in, n, contents)
}

// recordReplay counts a replay and returns the notification that has the intent's idempotency key. The result is zero if
// the key is unused, or has expired and has no unfinished deliveries.
func (w *writer) recordReplay(in *ledger.Intent) (ledger.Stored, error) {
	const (
		find = `SELECT i.keep_until, n.n, n.nid, n.fingerprint, n.parts, n.accepted_at
			FROM idem i LEFT JOIN notification n ON n.n = i.n WHERE i.tenant = ? AND i.key = ?`
		open  = `SELECT 1 FROM queue WHERE nid = ? LIMIT 1`
		count = `UPDATE notification SET repeats = repeats + 1 WHERE n = ?`
	)
	r, err := w.queryRow(find, in.Tenant, in.Key)
	if err != nil {
		return ledger.Stored{}, fmt.Errorf("look up idempotency key: %w", err)
	}
	if r == nil {
		return ledger.Stored{}, nil
	}
	if r.bytes(2) == nil {
		return ledger.Stored{}, fmt.Errorf("find notification by idempotency key: %w", errMissing)
	}
	if r.int(0) <= toMicros(w.now) {
		waiting, err := w.queryRow(open, r.bytes(2))
		if err != nil {
			return ledger.Stored{}, fmt.Errorf("find unfinished deliveries: %w", err)
		}
		if waiting == nil {
			return ledger.Stored{}, nil
		}
	}
	s := ledger.Stored{ID: idFromBytes(r.bytes(2)), Replayed: true, AcceptedAt: r.time(5)}
	copy(s.Fingerprint[:], r.bytes(3))
	if s.Parts, err = ledger.DecodeParts(r.bytes(4)); err != nil {
		return ledger.Stored{}, fmt.Errorf("decode the request field hashes of %v: %w", s.ID, err)
	}
	s.FirstAge = max(0, w.now.Sub(s.AcceptedAt))
	if in.Repeats(s.Fingerprint) {
		if _, err := w.exec(count, r.int(1)); err != nil {
			return ledger.Stored{}, fmt.Errorf("count replay: %w", err)
		}
	}
	return s, nil
}

func (w *writer) insertNotification(in *ledger.Intent, n int64, contents []compression.Value) (ledger.Stored, error) {
	const insert = `INSERT INTO notification (n, nid, deliveries, tenant, key, type, recipient, send_order, policy_version,
		fingerprint, parts, accepted_at, send_at, expires_at, label) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`
	var label any
	if in.Label != "" {
		label = in.Label
	}
	s := ledger.Stored{ID: w.ids.nextID(w.now), Fingerprint: in.Fingerprint, Parts: in.Parts, AcceptedAt: w.now}
	if _, err := w.exec(insert, n, s.ID[:], int64(len(in.Deliveries)), in.Tenant, in.Key, in.Type, in.Recipient,
		string(in.Order), in.PolicyVersion, in.Fingerprint[:], ledger.EncodeParts(in.Parts),
		toMicros(w.now), toMicros(in.SendAt), toMicros(in.ExpiresAt), label); err != nil {
		return s, fmt.Errorf("store the notification: %w", err)
	}
	if len(in.Attachments) > 0 {
		if err := w.storeAttachments(s.ID, in.Attachments); err != nil {
			return s, err
		}
	}
	if ledger.HasShortLivedSecret(in) {
		if err := w.scheduleErasures(in.ExpiresAt, s.ID); err != nil {
			return s, fmt.Errorf("schedule the erasure of the secret: %w", err)
		}
	}
	if in.Resend != nil {
		if err := w.linkResend(in.Resend, notifier.DeliveryID{Notification: s.ID}); err != nil {
			return s, fmt.Errorf("link the resend: %w", err)
		}
	}
	w.directory.startNotification(s.ID)
	w.directory.open.AddType(s.ID, in.Tenant, in.Type)
	recipient := ledger.RecipientEntry(in.Tenant, in.Recipient)
	for i := range in.Deliveries {
		d := ledger.Accepted(in, i, s.ID, w.now)
		address := ledger.AddressEntry(in.Tenant, d.Address.Value)
		w.directory.open.Enter(s.ID, recipient, address)
		due, reason := d.FirstDue(w.now)
		if i == 0 && d.Terms.Hop > 0 {
			if err := w.storeRoute(s.ID, route.Begin(&d, due)); err != nil {
				return s, fmt.Errorf("store the route: %w", err)
			}
		}
		leased := in.Lease.Owner != "" && i < in.Lease.Count && reason == notifier.ReasonDue && toMicrosOrNever(d.ExpiresAt) > toMicros(w.now)
		stored := d
		if !leased {
			var err error
			if stored.Lane, err = w.assignSublane(flow.KeyOf(in, &d)); err != nil {
				return s, err
			}
		}
		if err := w.enqueueDelivery(&stored, contents[i], n+int64(i), due, reason, in.Lease.Owner, leased); err != nil {
			return s, err
		}
		if leased {
			s.Leased = append(s.Leased, ledger.Leased{Delivery: d, Fence: 1, LeasedAt: w.now})
			if err := w.markSuppressed(&s.Leased[len(s.Leased)-1], recipient, address); err != nil {
				return s, err
			}
		}
	}
	if in.Version == 0 {
		return s, nil
	}
	isNewest, err := w.storeEntityVersion(in, s.ID)
	if err == nil && in.IsCancellation() {
		err = w.endCancellation(in, s.ID, isNewest)
	}
	if err != nil {
		return s, fmt.Errorf("store the entity version: %w", err)
	}
	return s, nil
}

// enqueueDelivery stores a delivery and its queue row. Leasing it at once saves a commit when a worker is free.
func (w *writer) enqueueDelivery(d *notifier.Delivery, content compression.Value, row int64, due time.Time, reason notifier.Reason, owner ledger.Owner, leased bool) error {
	const (
		fact = `INSERT INTO delivery (d, lane, terms, caps, address, content, dictionary, collapse_id, effect_key, send_at)
			VALUES (?, ?, ?, ?, ?, ?, nullif(?, 0), ?, ?, ?)`
		queue = `INSERT INTO queue (nid, ordinal, d, lane, send_order, capped, state, reason, timed, fence, owner, ended, leased_at, lease_until,
			due, expires_at, tries, maybe, fails, cancel) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', ?, ?, ?, ?, 0, 0, 0, '')`
	)
	lane, err := w.findOrCreateLaneID(d.Lane)
	if err != nil {
		return err
	}
	terms, err := w.findOrCreateTermsID(d.Terms)
	if err != nil {
		return err
	}
	caps, err := ledger.EncodeCaps(d.Terms.Caps)
	if err != nil {
		return err
	}
	address, err := ledger.EncodeAddress(&d.Address)
	if err != nil {
		return err
	}
	if _, err := w.exec(fact, row, lane, terms, caps, address, content.Bytes, content.Dictionary.Hash(), d.CollapseID, d.EffectKey, toMicros(d.SendAt)); err != nil {
		return fmt.Errorf("store a delivery: %w", err)
	}
	state, fence, leasedAt, until := statePending, int64(0), int64(0), int64(0)
	if leased {
		state, reason, fence = stateLeased, notifier.ReasonNone, 1
		leasedAt, until = toMicros(w.now), toMicros(w.now.Add(d.Terms.Lease))
		w.leases[d.ID] = lane
	} else {
		owner = ""
	}
	_, err = w.exec(queue, d.ID.Notification[:], int64(d.ID.Ordinal), row, lane, string(d.Order), caps != "",
		state, string(reason), waitreason.Timed.Has(reason), fence, string(owner), leasedAt, until, toMicros(due), toMicrosOrNever(d.ExpiresAt))
	if err != nil {
		return fmt.Errorf("queue a delivery: %w", err)
	}
	w.moved[queueGroup{lane, apiState(state), reason}]++
	return nil
}
