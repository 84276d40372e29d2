package delivery

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// A rejection that names no cause, such as a bare 554, may come from a relay that rejects everything for a while.

const (
	// finalRejection is the number of the first such rejection that can be final.
	finalRejection = 3
	// rejectionsReadTimeout limits the read of a delivery's earlier rejections.
	rejectionsReadTimeout = 2 * time.Second
)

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

// doubtsRejection applies retriesUnexplained to the attempt that has just ended.
func (w *work) doubtsRejection() bool {
	sentAt := w.lease.LeasedAt.Add(w.account.Health.LastSentAt().Sub(w.initialLease.Start.Time()))
	return retriesUnexplained(w.lease, sentAt, func() []notifier.AttemptView {
		ctx, cancel := context.WithTimeout(context.Background(), rejectionsReadTimeout)
		defer cancel()
		_, state, err := w.e.ledger.LoadDelivery(ctx, w.lease.ID)
		if err != nil {
			return nil // the delivery is retried, and its next rejection decides
		}
		return state.Attempts
	})
}
