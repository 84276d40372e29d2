package postgres

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// ReturnedUnsent reports whether owner itself recorded the attempt h as not sent when it
// requeued the delivery. An attempt that the sweep ended does not count.
func (l *Ledger) ReturnedUnsent(ctx context.Context, owner ledger.Owner, h ledger.LeaseID) (unsent bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM attempt_end WHERE nid = $1 AND nid BETWEEN $day AND ordinal = $2 AND fence = $3 AND owner = $4
		AND ended = 'returned' AND outcome = 'not_sent')`
	id := h.ID.Notification
	if err := l.hot.QueryRow(ctx, withDayBounds(find, idDay(id)), [16]byte(id), h.ID.Ordinal, h.Fence, owner).Scan(&unsent); err != nil {
		return false, fmt.Errorf("read attempt %d of %v: %w", h.Fence, h.ID, err)
	}
	return unsent, nil
}
