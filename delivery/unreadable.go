package delivery

import (
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// unknownFormatDelay is how long a delivery waits if this node does not know the format of its stored data.
const unknownFormatDelay = time.Minute

// skipUnreadable handles a delivery whose stored data cannot be decoded. Corrupt data ends it. Otherwise it waits,
// without using an attempt, for a node that knows the format.
func (w *work) skipUnreadable(cause error) {
	switch err := w.precheck(); {
	case err != nil:
		// An unsubscribe, for example, must stop the route, which a dead delivery would continue.
		w.endOrRequeue(err)
	case errors.Is(cause, corrupt.Err):
		w.e.log.Error("delivery cannot be sent: its stored data is corrupt", "delivery", w.lease.ID.String(), "err", cause)
		w.finish(ledger.Completion{State: notifier.StateDead, Reason: notifier.ReasonBadContent})
	default:
		w.e.log.Error("delivery postponed: its stored data has an unknown format", "delivery", w.lease.ID.String(), "err", cause)
		w.requeue(ledger.Return{Reason: notifier.ReasonLedgerError, After: unknownFormatDelay})
	}
}
