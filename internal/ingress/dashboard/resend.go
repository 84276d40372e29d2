package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/policy"
)

// resendOffer is the resend form of a delivery.
type resendOffer struct {
	// Key is the form's idempotency key. See resendKey.
	Key                               string
	Allowed, AnyAddress, NeedsAddress bool
	// Blocker explains why a delivery that arrived or bounced cannot be resent.
	Blocker string
}

// offerResend returns the form that the server would accept from the caller. blocked is true if a suppression
// blocks the original address.
func (d *Dashboard) offerResend(ctx context.Context, v *request, n *notifier.Notification, delivery *notifier.DeliveryState, blocked bool) resendOffer {
	offer, p := resendOffer{Key: resendKey(delivery)}, d.policy(n.Type)
	if !reach.Resendable(delivery) || ctx.Err() != nil {
		return offer
	}
	if !v.who.May(calls.Redrive) {
		if !delivery.Arrived() {
			offer.Blocker = "it requires the support or operate scope"
		}
		return offer
	}
	if _, err := d.desk.Resend(ctx, v.who, delivery.ID.String(), calls.ResendParams{DryRun: true}); err != nil {
		offer.Blocker = d.reportError(v.Request, err).Message
		return offer
	}
	offer.AnyAddress, offer.NeedsAddress = p != nil && p.Resend == policy.ResendAnyAddress, blocked
	offer.Allowed = offer.AnyAddress || !blocked
	if !offer.Allowed {
		offer.Blocker = `the address is blocked, and sending to another requires "resend: any_address" in the type's policy`
	}
	return offer
}

// resendKey returns the idempotency key of a delivery's next resend. All pages that show the same history have the same
// key, so only one of them can resend, whichever tab, colleague or node submits it.
func resendKey(d *notifier.DeliveryState) string {
	return fmt.Sprintf("dashboard/%s/%d", d.ID, len(d.Resends))
}

// resendDelivery resends a delivery and opens the new notification. It sends nothing if the delivery was resent after the
// form was loaded.
func (d *Dashboard) resendDelivery(v *request, id string, form url.Values) (result, error) {
	n, err := d.desk.Notification(v.Context(), v.who, v.rest)
	if err != nil {
		return result{}, err
	}
	// A resend through the API has another key, and a key is not kept forever.
	isOutdated := slices.ContainsFunc(n.Deliveries, func(o notifier.DeliveryState) bool {
		return o.ID.String() == id && o.Resent() && resendKey(&o) != form.Get("key")
	})
	if isOutdated {
		return result{}, rejectRepeatedResend(form)
	}
	accepted, err := d.desk.Resend(v.Context(), v.who, id, calls.ResendParams{Key: form.Get("key"), Address: strings.TrimSpace(form.Get("address")), Why: form.Get("why")})
	if accepted.Replayed || err != nil && calls.PublicError(err).Code == notifier.CodeKeyReused {
		return result{}, rejectRepeatedResend(form)
	}
	return result{to: notificationPath + accepted.ID.String(), flash: "Resend accepted as this new notification."}, err
}

// rejectRepeatedResend returns the warning for an outdated form. It removes the form's key, so that the form is shown again
// with the current one.
func rejectRepeatedResend(form url.Values) error {
	form.Del("key")
	return &notifier.Error{Code: notifier.CodeStateConflict,
		Message: "This message has already been resent, so nothing more was sent. Submit the form again only if the recipient needs another copy."}
}
