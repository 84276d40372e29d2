package route

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Each retry after a receipt stores another delivery, so the delay doubles from firstReceiptRetry, whatever retry.max is.
const (
	firstReceiptRetry = 15 * time.Second
	// maxReceiptRetries covers three weeks.
	maxReceiptRetries = 17
)

// retryAfterReceipts redrives the send_first deliveries that the provider accepted, if a receipt has since reported a
// transient failure. It returns the hop of a retried delivery, or zero.
func (n *Notification) retryAfterReceipts(now time.Time) (hop int) {
	for _, d := range n.filterDeliveries((*Delivery).needsRetry) {
		if reach.Cancelled(n.deliveryViews()) || n.otherHopTakesOver(d) || !n.hasFreeOrdinals() {
			continue
		}
		first := d
		if d.Terms.ReceiptRetries > 0 {
			first = n.Deliveries[d.Terms.RetriedOrdinal]
		}
		expires := n.expiryOf(d)
		due, ok := receiptRetryTime(&d.Terms, first.SendAt, expires, now)
		if !ok {
			continue
		}
		retry := n.createRedrive(d, reach.ByRoute, expires, now)
		retry.Due = due
		retry.View.Reason = notifier.ReasonBackoff
		retry.Terms.Redrives = d.Terms.Redrives
		retry.Terms.ReceiptRetries = d.Terms.ReceiptRetries + 1
		retry.Terms.RetriedOrdinal = first.ID.Ordinal
		hop = d.Terms.Hop
	}
	return hop
}

// needsRetry reports whether a receipt ended d with a transient failure, and nobody has acted on that.
func (d *Delivery) needsRetry() bool {
	if d.Order != notifier.OrderSendFirst || d.Terms.Unknown == notifier.UnknownResendKeyed || d.NoContent {
		return false
	}
	isHandled := len(d.View.Acts) > 0 || d.View.Resent()
	return !isHandled && len(d.View.Receipts) > 0 && reach.IsTransientFailure(d.View.State, d.View.Reason)
}

// otherHopTakesOver reports whether another hop of d's route is unfinished or has reached the recipient. A retry must not
// run beside that hop, because it would count as sent until its receipt is read, and so end the hop. If the hop fails, the
// route is advanced again, and d is retried then.
func (n *Notification) otherHopTakesOver(d *Delivery) bool {
	return slices.ContainsFunc(n.Deliveries, func(other *Delivery) bool {
		if other.Terms.Hop == d.Terms.Hop || other.Terms.Copy {
			return false
		}
		c := other.classify()
		return other.isUnfinished() || c.Stop && c.Class != notifier.ClassDeclined
	})
}

// receiptRetryTime returns when to retry a delivery with the terms t, whose first attempt was due at start. Like other
// retries, it does not skip the last tenth of the lifetime. ok is false if no attempt or time is left.
func receiptRetryTime(t *notifier.Terms, start, expires, now time.Time) (due time.Time, ok bool) {
	attempts := t.ReceiptRetries + 1
	if attempts > maxReceiptRetries || t.Retry.MaxAttempts > 0 && attempts >= t.Retry.MaxAttempts {
		return time.Time{}, false
	}
	due = now.Add(firstReceiptRetry << t.ReceiptRetries)
	if expires.IsZero() {
		return due, true
	}
	deadline := t.Quiet.Deadline(expires)
	if lastTenth := deadline.Add(-deadline.Sub(start) / 10); now.Before(lastTenth) && due.After(lastTenth) {
		due = lastTenth
	}
	return due, due.Before(deadline)
}
