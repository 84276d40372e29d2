package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// ReturnedUnsent reports whether owner requeued the delivery and recorded the attempt under lease h as not sent. An
// attempt that the sweep ended does not count.
func (l *Ledger) ReturnedUnsent(ctx context.Context, owner ledger.Owner, h ledger.LeaseID) (unsent bool, err error) {
	const find = `SELECT EXISTS (SELECT 1 FROM attempt WHERE nid = ? AND ordinal = ? AND fence = ? AND owner = ?
		AND ended = 'returned' AND outcome = 'not_sent')`
	if err := l.urgentReads.QueryRowContext(ctx, find, h.ID.Notification[:], int64(h.ID.Ordinal), h.Fence, string(owner)).Scan(&unsent); err != nil {
		return false, fmt.Errorf("read attempt %d of %v: %w", h.Fence, h.ID, err)
	}
	return unsent, nil
}
