package store

import (
	"context"

	"github.com/notifier/notifier"
)

// AttachmentLoader is a ledger that stores Intent.Attachments.
type AttachmentLoader interface {
	// Attachments returns a notification's files, or none if it has none or they were erased.
	Attachments(ctx context.Context, id notifier.ID) ([]notifier.Attachment, error)
}
