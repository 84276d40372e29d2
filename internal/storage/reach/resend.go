package reach

import (
	"cmp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

const resendPrefix = "resend/"

// ResendKey returns the stored idempotency key of the notification that resends a delivery. key is the operator's. The
// result must be stable across releases.
func ResendKey(of notifier.DeliveryID, key string) string {
	return resendPrefix + of.String() + "/" + notifier.Child(key)[:32]
}

// ResendOf returns the delivery in a [ResendKey], or the zero ID for any other key.
func ResendOf(key string) (of notifier.DeliveryID) {
	if rest, ok := strings.CutPrefix(key, resendPrefix); ok {
		if id, hash, _ := strings.Cut(rest, "/"); len(hash) == 32 {
			of, _ = notifier.ParseDeliveryID(id)
		}
	}
	return of
}

// WholeKey returns the idempotency key of n, which only its sender and the event feed may see.
func WholeKey(n *notifier.Notification) string { return cmp.Or(n.HiddenKey, n.Key) }

// Resendable reports whether d's channel and state allow a resend.
func Resendable(d *notifier.DeliveryState) bool { return CheckResend(d) == nil }

// CheckResend returns a conflict unless d is an email or SMS that arrived or may have had the wrong address.
func CheckResend(d *notifier.DeliveryState) error {
	switch {
	case d.Channel != notifier.ChannelEmail && d.Channel != notifier.ChannelSMS:
		return conflictError("only an email or SMS can be resent, and this delivery's channel is %s", d.Channel)
	case !d.State.Finished():
		return conflictError("the delivery has not ended yet")
	case !d.Arrived() && !mayBeMisaddressed(d):
		return conflictError("the delivery is %s, and a resend requires one that arrived or had an invalid address%s", d.State, adviseRedrive(d))
	}
	return nil
}

// adviseRedrive returns the advice to redrive d instead of resending it, or "" if that would send nothing.
func adviseRedrive(d *notifier.DeliveryState) string {
	if !d.Redrivable(notifier.OrderSendFirst) || d.Cause == notifier.CauseStop {
		return ""
	}
	return ": use a redrive"
}

// mayBeMisaddressed reports whether d failed in a way that a corrected address can fix.
func mayBeMisaddressed(d *notifier.DeliveryState) bool {
	switch d.Reason {
	case notifier.ReasonInvalidAddress, notifier.ReasonForbiddenAddress:
		return d.Cause != notifier.CauseStop
	case notifier.ReasonRefused: // carriers report a mistyped number and a phone that is off alike
		return d.Channel == notifier.ChannelSMS && len(d.Receipts) > 0
	}
	return d.Cause == notifier.CauseInvalidAddress
}

// Resent reports whether a notification was resent to a main recipient. The resend then shows whether it arrived.
func Resent(all []notifier.DeliveryState) bool {
	return slices.ContainsFunc(all, func(d notifier.DeliveryState) bool { return !d.Copy && d.Resent() })
}
