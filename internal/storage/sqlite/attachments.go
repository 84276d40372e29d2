package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
)

// Attachments returns a notification's files, or none if it has none or they were erased.
func (l *Ledger) Attachments(ctx context.Context, id notifier.ID) ([]notifier.Attachment, error) {
	var list, data []byte
	err := l.urgentReads.QueryRowContext(ctx, `SELECT list, data FROM attachment WHERE nid = ?`, id[:]).Scan(&list, &data)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("read the attachments of %v: %w", id, err)
	}
	return attachment.Decode(list, data)
}

func (w *writer) storeAttachments(id notifier.ID, files []notifier.Attachment) error {
	list, data := attachment.Encode(files)
	if _, err := w.exec(`INSERT INTO attachment (nid, list, data) VALUES (?, ?, ?)`, id[:], list, data); err != nil {
		return fmt.Errorf("store the attachments: %w", err)
	}
	return nil
}
