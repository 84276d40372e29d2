package dashboard

import (
	"context"
	"crypto/rand"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/reach"
	"github.com/notifier/notifier/policy"
)

// resendOffer is the resend form of a delivery.
type resendOffer struct {
	// Key is the form's idempotency key, so that submitting it twice sends once.
	Key                               string
	Allowed, AnyAddress, NeedsAddress bool
	// Blocker explains why a delivery that arrived or bounced cannot be resent.
	Blocker string
}

// offerResend returns the form that the server would accept from the caller. blocked is true if a suppression
// blocks the original address.
func (d *Dashboard) offerResend(ctx context.Context, v *request, n *notifier.Notification, delivery *notifier.DeliveryState, blocked bool) resendOffer {
	offer, p := resendOffer{Key: rand.Text()}, d.policy(n.Type)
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

// resendDelivery resends a delivery and opens the new notification.
func (d *Dashboard) resendDelivery(v *request, id string, form url.Values) (result, error) {
	accepted, err := d.desk.Resend(v.Context(), v.who, id, calls.ResendParams{Key: form.Get("key"), Address: strings.TrimSpace(form.Get("address")), Why: form.Get("why")})
	out := result{to: notificationPath + accepted.ID.String(), flash: "Resend accepted as this new notification."}
	if accepted.Replayed {
		out.flash = "This form was already submitted, so nothing more was sent."
	}
	return out, err
}
