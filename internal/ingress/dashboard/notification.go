package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/fanout"
)

type notificationPage struct {
	*notifier.Notification
	// Failure is the headline if a webhook's response explains why nothing arrived. Otherwise Summary is.
	Failure, Summary string
	Identifiers      []identifier
	// Expired is true if a redrive needs a new expiry.
	Expired, Erased, Cancellable bool
	Cards                        []deliveryCard
	Versions                     []versionRow
	JSON                         string
}

// fanoutOf returns the ID of the fan-out that an idempotency key belongs to, or "".
func fanoutOf(key string) string {
	if id, ok := fanout.OfMember(key); ok {
		return id
	}
	return ""
}

// identifier is a value with a copy button.
type identifier struct{ Label, Value string }

func (d *Dashboard) showNotification(v *request) (result, error) {
	if id, ordinal, ok := splitPreviewPath(v.rest); ok {
		return d.emailPreview(v, id, ordinal)
	}
	if _, err := notifier.ParseDeliveryID(v.rest); err == nil {
		return result{to: pagePathForID(v.rest)}, nil
	}
	n, err := d.calls.Notification(v.Context(), v.who, v.rest)
	if err != nil {
		return result{}, err
	}
	s := &summarizer{now: v.now, policy: d.policy(n.Type), rewinds: map[notifier.DeliveryID]rewind{}}
	body := &notificationPage{Notification: n, Expired: isExpired(n, v.now), Erased: isErased(n),
		Identifiers: []identifier{{"ID", n.ID.String()}}}
	ctx, cancel := context.WithTimeout(v.Context(), contentTimeout)
	defer cancel()
	for i := range n.Deliveries {
		delivery := &n.Deliveries[i]
		body.Cancellable = body.Cancellable || !delivery.State.Finished()
		details := d.loadDetails(ctx, v, delivery)
		s.rewinds[delivery.ID] = newRewind(n, delivery, details.Rewinds)
		card := newDeliveryCard(n, delivery, details, s)
		card.Resend = d.offerResend(ctx, v, n, delivery)
		card.Advice = card.advise(n)
		card.offerActions(v.who)
		switch {
		case details.ContentRemoved || body.Erased:
			card.Content = &contentView{Hidden: contentRemoved}
		case v.Header.Get(refreshHeader) == "":
			if card.Content = d.loadContent(ctx, v, n, delivery); card.Content.Hidden == contentUnavailable {
				cancel()
			}
		}
		body.Cards = append(body.Cards, card)
	}
	body.Summary = s.describeNotification(n)
	body.Failure = sharedFailure(n)
	body.Versions = d.loadVersions(ctx, v, n)
	body.JSON, err = maskedJSON(*n, body.Cards)
	if n.Cancel {
		body.Cards = nil // its delivery has no address or content
	}
	arrangeCards(body.Cards)
	return result{page: "notification", title: cmp.Or(body.Failure, body.Summary), body: body}, err
}

// loadDetails returns a delivery's details, which are empty if they cannot be read.
func (d *Dashboard) loadDetails(ctx context.Context, v *request, delivery *notifier.DeliveryState) admin.Details {
	if ctx.Err() != nil {
		return admin.Details{}
	}
	details, err := d.cfg.Inspector.Inspect(ctx, v.who.Tenant, delivery)
	if err != nil {
		d.reportError(v.Request, err)
	}
	return details
}

// identifiersOf returns the values to search for in the log of a provider or a webhook's receiver.
func identifiersOf(d *notifier.DeliveryState, details admin.Details) (ids []identifier) {
	add := func(label, value string) {
		if id := (identifier{label, value}); value != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	add("Delivery ID", d.ID.String())
	if d.Channel == notifier.ChannelWebhook {
		add("webhook-id", details.MessageID)
	} else {
		add("Message-ID", details.MessageID)
	}
	for _, a := range d.Attempts {
		add("Provider ID", a.ProviderID)
	}
	for _, r := range d.Receipts {
		add("Provider ID", r.ProviderID)
	}
	return ids
}

// isErased reports whether the recipient's data was erased, which is the only way for Recipient to be empty.
func isErased(n *notifier.Notification) bool { return n.Recipient == "" }

func isExpired(n *notifier.Notification, now time.Time) bool {
	return !n.ExpiresAt.IsZero() && !n.ExpiresAt.After(now)
}

// maskedJSON returns n as the API's JSON, but with the dashboard's address masks. The API masks other characters, and
// the two masks together would reveal short addresses in full.
func maskedJSON(n notifier.Notification, cards []deliveryCard) (string, error) {
	n.Key, n.Recipient, n.Deliveries = maskAddresses(n.Key), maskAddresses(n.Recipient), slices.Clone(n.Deliveries)
	for i := range n.Deliveries {
		d := &n.Deliveries[i]
		d.Address, d.CollapseID = cards[i].MaskedAddress, maskAddresses(d.CollapseID)
		d.Attempts = maskEach(d.Attempts, func(a *notifier.AttemptView) *string { return &a.ProviderStatus })
		d.Receipts = maskEach(d.Receipts, func(r *notifier.ReceiptView) *string { return &r.ProviderStatus })
		d.Acts = maskEach(d.Acts, func(a *notifier.ActView) *string { return &a.Why })
		d.Resends = maskEach(d.Resends, func(r *notifier.ResendView) *string { return &r.Why })
	}
	var out strings.Builder
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false) // the template escapes it
	enc.SetIndent("", "  ")
	err := enc.Encode(n)
	return out.String(), err
}

// maskEach returns a copy of items with one field masked.
func maskEach[T any](items []T, field func(*T) *string) []T {
	items = slices.Clone(items)
	for i := range items {
		text := field(&items[i])
		*text = maskAddresses(*text)
	}
	return items
}
