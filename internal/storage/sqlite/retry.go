package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
)

// EndWaits makes the deliveries that are still in the given waits due, and returns their IDs.
func (l *Ledger) EndWaits(ctx context.Context, waits []action.Wait) ([]notifier.DeliveryID, error) {
	const (
		find = `SELECT lane FROM queue WHERE nid = ? AND ordinal = ? AND state = 'pending' AND reason = ? AND due = ?`
		end  = `UPDATE queue SET reason = 'due', timed = 0, due = ? WHERE nid = ? AND ordinal = ?`
	)
	var ended []notifier.DeliveryID
	err := l.writeAndWait(ctx, func(w *writer) error {
		ended = nil
		for _, wait := range waits {
			nid, ch := wait.ID.Notification[:], int64(wait.ID.Ordinal)
			r, err := w.queryRow(find, nid, ch, string(wait.Reason), toMicros(wait.Due))
			if err != nil {
				return err
			}
			if r == nil {
				continue
			}
			lane := r.int(0)
			if _, err := w.exec(end, toMicros(w.now), nid, ch); err != nil {
				return err
			}
			w.moved[queueGroup{lane, notifier.StatePending, wait.Reason}]--
			w.moved[queueGroup{lane, notifier.StatePending, notifier.ReasonDue}]++
			ended = append(ended, wait.ID)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("end waits: %w", err)
	}
	return ended, nil
}
