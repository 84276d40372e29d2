package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// A delivery that waits for an earlier version of its entity is first retried after busyStep. The delay grows to
// maxBusyDelay, because each retry costs three ledger writes.
const (
	busyStep     = 100 * time.Millisecond
	maxBusyDelay = time.Second
)

// admitVersion keeps the updates of one entity in order, and reports whether the attempt may
// continue. If a newer version has superseded the delivery, the delivery is suppressed. If an
// older version is still in flight on the same channel, the delivery is requeued.
func (w *work) admitVersion(ctx context.Context) bool {
	if !w.lease.Terms.Versioned {
		return true
	}
	w.faultPoint(admitBefore)
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, w.timeLeft()/2))
	defer cancel()
	reason, delay, err := checkVersion(ctx, w.e.ledger.Admitter, w.lease)
	w.faultPoint(admitAfter)
	if err != nil {
		w.e.log.Warn("delivery postponed: cannot check its version", "delivery", w.lease.ID.String(), "err", err)
	}
	switch reason {
	case notifier.ReasonNone:
		return true
	case notifier.ReasonStale:
		w.finish(notifier.Completion{State: notifier.StateSuppressed, Reason: reason})
	default:
		w.requeue(notifier.Return{Reason: reason, After: delay})
	}
	return false
}

// checkVersion returns ReasonNone if the attempt may proceed, and ReasonStale if the delivery is superseded. For any
// other reason the caller must requeue the delivery with the returned delay, even if there is an error.
func checkVersion(ctx context.Context, ledger store.Admitter, l *notifier.Leased) (notifier.Reason, time.Duration, error) {
	if ledger == nil {
		return notifier.ReasonBackoff, maxBusyDelay, errors.New("this ledger does not support entity versions")
	}
	reason, err := ledger.Admit(ctx, &l.Delivery)
	if err != nil {
		return notifier.ReasonBackoff, maxBusyDelay, err
	}
	return reason, min(time.Duration(l.Fence)*busyStep, maxBusyDelay), nil
}
