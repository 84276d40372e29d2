package delivery

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// isBlanketRefusal reports whether a refusal with MayBeBlanket is retried, because the server seems to refuse every
// recipient. The delivery must have waited through an outage, or other recipients must just have been refused alike.
// Once the account has accepted an email, the cause is this recipient after all.
//
// The server has not received the message, so even a policy with "unknown: stop" can retry it.
func (w *work) isBlanketRefusal(res *channels.Result) bool {
	if !mayRetryRejection(w.lease) || w.sentSinceDue() {
		return false
	}
	evidence := w.account.BlanketRefusals
	if evidence.HadOutageSince(w.dueSince()) || evidence.RefusesAlike(res.ProviderStatus, time.Now()) {
		return true
	}
	if w.lease.Fails == 0 {
		return false
	}
	// The recorded attempts survive a restart, and are the same on every node.
	attempts := w.loadAttempts()
	if attempts == nil {
		return true // the next refusal decides
	}
	return slices.ContainsFunc(attempts, showsOutage)
}

// showsOutage reports whether an earlier attempt found the server unusable, or was refused and then retried.
func showsOutage(a notifier.AttemptView) bool {
	unusable := a.Reason == notifier.ReasonUnreachable || a.Reason == notifier.ReasonBadCredentials
	return unusable || a.Outcome == notifier.OutcomeRejected.String()
}
