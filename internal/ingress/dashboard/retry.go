package dashboard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/reach"
)

// retryAddress ends the backoff of the waiting webhooks that share the URL of the delivery id. The form names a
// delivery because pages never contain a complete URL.
func (d *Dashboard) retryAddress(v *request, id, why string) (result, error) {
	n, err := d.calls.Notification(v.Context(), v.who, v.rest)
	if err != nil {
		return result{}, err
	}
	address, err := d.webhookAddress(v, n, id)
	if err != nil {
		return result{}, err
	}
	filter := &notifier.Filter{State: notifier.StatePending, Channel: notifier.ChannelWebhook, Address: address}
	// Follow the cursor here. Retried webhooks are still pending, so another submission would start with them again.
	params := &calls.ActionParams{Filter: filter, Why: why}
	var total notifier.Acted
	for {
		acted, err := d.calls.RedriveAll(v.Context(), v.who, params)
		if err != nil {
			return result{}, err
		}
		total.Done += acted.Done
		total.Already += acted.Already
		total.Skipped += acted.Skipped
		if acted.Next == "" {
			return reportRetry(notificationPath+n.ID.String(), &total), nil
		}
		params.Cursor = acted.Next
	}
}

// webhookAddress returns the URL of n's delivery id. It is never empty, which in a filter would match every URL.
func (d *Dashboard) webhookAddress(v *request, n *notifier.Notification, id string) (string, error) {
	i := slices.IndexFunc(n.Deliveries, func(o notifier.DeliveryState) bool { return o.ID.String() == id })
	if i < 0 || n.Deliveries[i].Channel != notifier.ChannelWebhook {
		return "", invalidFieldError("", "The form does not identify a webhook of this notification. Reload the page.")
	}
	details, err := d.cfg.Inspector.Inspect(v.Context(), v.who.Tenant, &n.Deliveries[i])
	if err != nil {
		return "", err
	}
	if details.Address == "" {
		return "", &notifier.Error{Code: notifier.CodeStateConflict, Message: "the webhook's URL is no longer stored, so nothing was retried"}
	}
	return details.Address, nil
}

func reportRetry(to string, acted *notifier.Acted) result {
	switch text := describeRetry(acted); {
	case acted.Done > 0:
		return confirmed(to, text)
	case acted.Already > 0:
		return warned(to, alreadyDonePrefix+text)
	default:
		return warned(to, text)
	}
}

func describeRetry(acted *notifier.Acted) string {
	var sentences []string
	if due := int64(acted.Done + acted.Already); due > 0 {
		sentences = append(sentences,
			fmt.Sprintf("%s %s due now.", formatCount(due), plural(due, "webhook to this URL is", "webhooks to this URL are")),
			"If the receiver failed recently, sending can take a few minutes to start.")
	}
	if skipped := int64(acted.Skipped); skipped > 0 {
		sentences = append(sentences,
			fmt.Sprintf("Skipped %s %s tried in the last %.0f seconds or cannot be retried early.",
				formatCount(skipped), plural(skipped, "webhook that was", "webhooks that were"), reach.RetryCooldown.Seconds()))
	}
	if len(sentences) == 0 {
		return "No webhooks to this URL are waiting any more."
	}
	return strings.Join(sentences, " ")
}
