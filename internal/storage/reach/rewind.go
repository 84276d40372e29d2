package reach

import "github.com/notifier/notifier"

// MayLackSend reports whether the commits whose loss caused the pause p may have included a send of d.
func MayLackSend(n *notifier.Notification, d *notifier.DeliveryState, p *notifier.Pause) bool {
	endedEarlier := d.State.Finished() && d.EndedAt.Before(p.Since)
	scheduledLater := n.SendAt.After(n.AcceptedAt) && n.SendAt.After(p.Since)
	if p.Cause != notifier.PauseRewound || endedEarlier || scheduledLater {
		return false
	}
	if n.AcceptedAt.Before(p.Since) {
		return true
	}
	// The pause holds new requests of its order, because they may replay a request whose idempotency key was lost.
	acceptedDuringPause := p.EndedAt.IsZero() || n.AcceptedAt.Before(p.EndedAt)
	return acceptedDuringPause && n.Order == p.Order
}
