package reach

import "github.com/notifier/notifier"

// AtMostOnce reports whether a delivery's policy prefers a lost message to a duplicate. An unknown outcome then ends both
// the delivery and its route.
func AtMostOnce(order notifier.Order, t *notifier.Terms) bool {
	lacksKey := t.Unknown == notifier.UnknownResendKeyed && t.KeyWindow == 0
	return order == notifier.OrderClaimFirst || t.Unknown == notifier.UnknownStop || lacksKey
}
