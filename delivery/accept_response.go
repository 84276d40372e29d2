package delivery

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// respond returns the response to a request, given the result of its write.
func (e *Engine) respond(ctx context.Context, a *acceptance, stored *ledger.Stored, err error) (notifier.Accepted, error) {
	in := a.intent
	if !in.ReplayOnly {
		if err != nil {
			e.stats.RecordFailedAccept(in)
		} else {
			faultPoint(acceptAfter, &in.Deliveries[0])
		}
	}
	switch {
	case err != nil:
		// The notification may have been stored despite the error. In that case its deliveries
		// are sent once their leases expire, and the client's retry returns the stored
		// notification.
		return notifier.Accepted{}, store.AcceptError(err)
	case stored.Outdated:
		return notifier.Accepted{}, reach.OutdatedError()
	case stored.Replayed:
		return e.handleReplay(a.request, in, stored)
	case in.ReplayOnly:
		return notifier.Accepted{}, a.err
	}
	e.stats.RecordAccept(in)
	if in.Label != "" {
		e.stats.WarnSecretInKey(e.rules.Load().Policies.Policy(in.Type), a.request)
	}
	accepted := notifier.Accepted{ID: stored.ID, Ignored: a.ignored}
	if in.IsCancellation() {
		accepted.Fresh = e.admin.RecordCancellation(ctx, in, *stored)
		return accepted, nil
	}
	e.scheduleUnleased(in, stored)
	if !request.InBatch(ctx) { // a batch's response has only IDs
		accepted.Fresh = newNotification(in, stored)
		e.admin.AnnotateWaits(accepted.Fresh)
	}
	return accepted, nil
}

// newNotification builds the API view of a newly accepted notification without reading it
// back. All deliveries are shown as pending, including those leased in the same commit.
func newNotification(in *ledger.Intent, stored *ledger.Stored) *notifier.Notification {
	n := &notifier.Notification{
		ID: stored.ID, Tenant: in.Tenant, Key: in.Key, Type: in.Type, Recipient: in.Recipient,
		State: notifier.StatePending, Counts: map[notifier.State]int{notifier.StatePending: len(in.Deliveries)},
		Order: in.Order, PolicyVersion: in.PolicyVersion, Attachments: attachment.Views(in.Attachments),
		AcceptedAt: stored.AcceptedAt, SendAt: in.SendAt, ExpiresAt: in.ExpiresAt,
		Deliveries: make([]notifier.DeliveryState, len(in.Deliveries)),
	}
	reason, due := notifier.ReasonDue, &n.AcceptedAt
	if !in.SendAt.IsZero() {
		reason, due = notifier.ReasonScheduled, &n.SendAt
	}
	for i := range in.Deliveries {
		d := &in.Deliveries[i]
		n.Deliveries[i] = notifier.DeliveryState{
			ID:      notifier.DeliveryID{Notification: stored.ID, Ordinal: uint16(i)},
			Channel: d.Lane.Channel, Account: d.Lane.Account, Address: d.Address.String(),
			State: notifier.StatePending, Reason: reason, NextAttemptAt: due, CollapseID: d.CollapseID,
			Segments: notifier.Segments(d.Lane.Channel, d.Content),
			Attempts: []notifier.AttemptView{}, Hop: d.Terms.Hop, Copy: d.Terms.Copy, AwaitReceipt: d.Terms.AwaitReceipt,
		}
		if until, why := deferredUntil(in, i, stored.AcceptedAt); why != notifier.ReasonNone {
			at := until.UTC()
			n.Deliveries[i].Reason, n.Deliveries[i].NextAttemptAt = why, &at
		}
	}
	return n
}

// deferredUntil returns the time until which in.Deliveries[i] must wait, and the reason: either its
// route tries another channel first, or quiet hours apply. If neither delays the delivery, the
// reason is ReasonNone. now is the time of acceptance.
func deferredUntil(in *ledger.Intent, i int, now time.Time) (time.Time, notifier.Reason) {
	if t := &in.Deliveries[i].Terms; t.Hop > 1 || !t.Quiet.IsZero() {
		d := notifier.Delivery{Terms: *t, SendAt: in.SendAt, ExpiresAt: in.ExpiresAt}
		if due, reason := d.FirstDue(now); reason == notifier.ReasonNextChannel || reason == notifier.ReasonQuietHours {
			return due, reason
		}
	}
	return time.Time{}, notifier.ReasonNone
}

// handleReplay responds to a request whose idempotency key is already stored. It succeeds
// if the content matches the first request, and returns CodeKeyReused otherwise.
func (e *Engine) handleReplay(req *notifier.Request, in *ledger.Intent, first *ledger.Stored) (notifier.Accepted, error) {
	differs, ignored := request.Compare(in.Parts, first.Parts)
	if !in.Repeats(first.Fingerprint) {
		e.stats.RecordKeyConflict(req.Tenant, e.typeLabel(req.Type))
		return notifier.Accepted{}, &notifier.Error{
			Code: notifier.CodeKeyReused, Field: "key",
			Message: fmt.Sprintf("this idempotency key was already used for a different request (%s); another key would create a second notification", first.ID),
			Details: map[string]any{"differs": differs, "id": first.ID.String()},
		}
	}
	e.stats.RecordReplay(req, e.typeLabel(req.Type), first.FirstAge)
	return notifier.Accepted{ID: first.ID, Replayed: true, Ignored: ignored}, nil
}

// typeLabel returns the metric label for a type. Types without a policy share one label,
// so that clients cannot create unlimited series.
func (e *Engine) typeLabel(typ string) string {
	if e.rules.Load().Policies.Policy(typ) == nil {
		return stats.UnknownType
	}
	return typ
}
