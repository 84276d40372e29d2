package dashboard

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// rewind describes how a restore or failover that lost commits affects the record of one delivery.
type rewind struct {
	// mayLackSend is true if the delivery may have a send that its attempts do not show.
	mayLackSend bool
	// recoveredAt is the time of a successful send that the ledger lost and a tombstone supplied, or zero.
	recoveredAt time.Time
}

func newRewind(n *notifier.Notification, d *notifier.DeliveryState, pauses []notifier.Pause) rewind {
	var r rewind
	completeSince := n.AcceptedAt // the ledger has lost none of d's attempts since then
	for i := range pauses {
		if p := &pauses[i]; reach.MayLackSend(n, d, p) {
			r.mayLackSend = true
			if p.Since.After(completeSince) {
				completeSince = p.Since
			}
		}
	}
	for _, a := range d.Attempts {
		if a.Reason != notifier.ReasonLedgerRewound {
			continue
		}
		if isLostAttempt(a) {
			return rewind{} // the missing send has been recorded
		}
		// A new send has the same outcome and reason as a tombstone's, but starts later and has a response.
		backdated := a.StartedAt != nil && a.StartedAt.Before(completeSince)
		if a.Outcome == notifier.OutcomeSent.String() && backdated && a.ProviderStatus == "" {
			return rewind{recoveredAt: *a.StartedAt}
		}
		r.mayLackSend = true
	}
	return r
}

// hidesArrival reports whether d may have arrived, although its record rules that out.
func (r rewind) hidesArrival(d *notifier.DeliveryState) bool {
	return r.mayLackSend && !reach.MayHaveArrived(d)
}

// recovered reports whether a records the send at recoveredAt.
func (r rewind) recovered(a *notifier.AttemptView) bool {
	return a.StartedAt != nil && a.StartedAt.Equal(r.recoveredAt)
}

// isLostAttempt reports whether a stands for an attempt that the ledger lost, and whose response is unknown.
func isLostAttempt(a notifier.AttemptView) bool {
	return a.Reason == notifier.ReasonLedgerRewound && a.Outcome == notifier.OutcomeUnknown.String()
}

// endedByLostAttempt reports whether a tombstone ended d as unknown. Its reason is then worker_lost, without any crash.
func endedByLostAttempt(d *notifier.DeliveryState) bool {
	return d.Reason == notifier.ReasonWorkerLost && slices.ContainsFunc(d.Attempts, isLostAttempt)
}
