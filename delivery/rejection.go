package delivery

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/failover"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// finishRejected ends the delivery with the provider's rejection. If an at-most-once delivery was refused before its
// message was transmitted, as by an SMTP server at RCPT, the attempt is stored as not sent. That proof allows a fallback
// or a redrive.
func (res *callResult) finishRejected() *stop {
	l := res.at.lease
	s := res.finish(notifier.StateRejected, res.Reason)
	refusedUnsent := res.Reason == notifier.ReasonRefused && res.at.call.guard.ProvedUnsent()
	if refusedUnsent && reach.AtMostOnce(l.Order, &l.Terms) {
		s.completion.Attempt.Outcome = notifier.OutcomeNotSent
	}
	// Without the refund before the write, the caps could suppress a redrive or a replacement from someone who has just
	// seen the rejection. Until the write, a rebuild of the caps on any node can count the attempt again.
	return s.with(refundAgain)
}

// isBackupRejection reports whether the rejection may only reflect a backup's settings, such as its permitted countries.
func (res *callResult) isBackupRejection() bool {
	return res.at.primary != nil && res.Outcome == notifier.OutcomeRejected && res.Cause == ""
}

// leaveToPrimary requeues a send_first delivery that the backup has rejected. This does not count towards max_attempts.
func (res *callResult) leaveToPrimary() *stop {
	check := backupCheck{ld: &res.at.leasedDelivery, obstacle: errPrimaryOnly}
	r := check.waitForPrimary(failover.Park)
	r.Fail, r.Record, r.Attempt = true, true, res.record
	return requeue(r)
}

// isDoubtfulRejection reports whether a rejection that names no cause, such as a bare 554, is retried. It may come from
// a relay that rejects everything for a while.
func (res *callResult) isDoubtfulRejection() bool {
	at := res.at
	sentAt := at.lease.LeasedAt.Add(at.account.Health.LastSentAt().Sub(at.initialLease.Start.Time()))
	// If the attempts cannot be read, the delivery is retried, and its next rejection decides.
	return res.Unexplained && retriesUnexplained(at.lease, sentAt, at.loadAttempts)
}

// finalRejection is the number of the first rejection without a cause that can be final.
const finalRejection = 3

// retriesUnexplained reports whether a rejection that names no cause is retried. It is final once it has been repeated,
// and the account has sent another message since the previous rejection, because the cause is then the message or its
// recipient. sentAt is the account's last send, in ledger time. earlier returns the delivery's recorded attempts.
func retriesUnexplained(l *ledger.Leased, sentAt time.Time, earlier func() []notifier.AttemptView) bool {
	if !mayRetryRejection(l) || reach.AtMostOnce(l.Order, &l.Terms) {
		return false
	}
	if l.Tries+1 < finalRejection || sentAt.Before(l.ScheduledAt()) {
		return true // without a read of the ledger
	}
	rejections := 1
	var previous time.Time
	for _, a := range earlier() {
		if a.Outcome == notifier.OutcomeRejected.String() && a.FinishedAt != nil {
			rejections++
			previous = *a.FinishedAt
		}
	}
	return rejections < finalRejection || !sentAt.After(previous)
}

// mayRetryRejection reports whether a delivery's terms allow a retry of a permanent rejection. A fallback arrives sooner,
// and a delivery without attempts left must end as rejected, not dead.
func mayRetryRejection(l *ledger.Leased) bool {
	hasFallback := l.Terms.GiveUpAfter > 0
	next, _ := ledger.Next(l.Terms.Retry, l.Tries+1, l.Maybe, notifier.ReasonNone)
	return !hasFallback && next == notifier.StatePending
}

// isBlanketRefusal reports whether a refusal with MayBeBlanket is retried, because the server seems to refuse every
// recipient. The delivery must have waited through an outage, or other recipients must just have been refused alike.
// Once the account has accepted an email, the cause is this recipient after all.
//
// The server has not received the message, so even a policy with "unknown: stop" can retry it.
func (res *callResult) isBlanketRefusal() bool {
	at := res.at
	if !res.MayBeBlanket || !mayRetryRejection(at.lease) || at.sentSinceDue() {
		return false
	}
	evidence := at.account.BlanketRefusals
	if evidence.HadOutageSince(at.dueSince()) || evidence.RefusesAlike(res.ProviderStatus, time.Now()) {
		return true
	}
	if at.lease.Fails == 0 {
		return false
	}
	// The recorded attempts survive a restart, and are the same on every node.
	attempts := at.loadAttempts()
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
