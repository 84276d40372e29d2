package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/policy"
)

// resendOffer is the resend form of a delivery.
type resendOffer struct {
	Allowed, AnyAddress, NeedsAddress bool
	// Blocker explains why a delivery that arrived or bounced cannot be resent.
	Blocker string
}

// offerResend returns the form that the server would accept from the caller.
func (d *Dashboard) offerResend(ctx context.Context, v *request, n *notifier.Notification, delivery *notifier.DeliveryState) resendOffer {
	offer, p := resendOffer{}, d.policy(n.Type)
	if !reach.Resendable(delivery) || ctx.Err() != nil {
		return offer
	}
	if !v.who.May(calls.Redrive) {
		if !delivery.Arrived() {
			offer.Blocker = "it requires the support or operate scope"
		}
		return offer
	}
	_, err := d.calls.Resend(ctx, v.who, delivery.ID.String(), calls.ResendParams{DryRun: true})
	blocked := err != nil && calls.PublicError(err).Details["suppression"] != nil
	if err != nil && !blocked {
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
	address := strings.TrimSpace(form.Get("address"))
	if address == "" && form.Get("address") != "" { // an empty address would select the original one
		return result{}, invalidFieldError("address", "must not consist of spaces")
	}
	revision := parseRevision(form)
	accepted, err := d.calls.Resend(v.Context(), v.who, id,
		calls.ResendParams{Key: fmt.Sprintf("dashboard/%d", *revision), Address: address, Why: form.Get("why"), IfRevision: revision})
	if accepted.Replayed || err != nil && calls.PublicError(err).Code == notifier.CodeKeyReused {
		return result{}, reach.OutdatedError()
	}
	return confirmed(notificationPath+accepted.ID.String(), "Resend accepted as this new notification."), err
}
