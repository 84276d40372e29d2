package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// Attachments returns a notification's files, or none if it has none or they were erased.
func (l *Ledger) Attachments(ctx context.Context, id notifier.ID) ([]notifier.Attachment, error) {
	const find = `SELECT n.attachments, n.attachment_data FROM notification n WHERE n.nid = $1 AND n.nid BETWEEN $day`
	var list, data []byte
	err := l.urgentReads.QueryRow(ctx, withDayBounds(find, idDay(id)), [16]byte(id)).Scan(&list, &data)
	if sqlState(err) == dataCorrupted {
		err = corrupt.Wrap(err)
	}
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("read the attachments of %v: %w", id, err)
	}
	return attachment.Decode(list, data)
}
