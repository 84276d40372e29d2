package calls

import (
	"context"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
)

// batchReader is an optional extension of Reader.
type batchReader interface {
	Notifications(ctx context.Context, tenant string, ids []notifier.ID) ([]*notifier.Notification, error)
}

// readAll returns notifications in the order of ids, except those that were just deleted.
func (d *Desk) readAll(ctx context.Context, tenant string, ids []notifier.ID) (all []*notifier.Notification, err error) {
	if reader, ok := d.Reader.(batchReader); ok && len(ids) > 1 {
		if all, err := reader.Notifications(ctx, tenant, ids); !errors.Is(err, errors.ErrUnsupported) {
			return all, err
		}
	}
	for _, id := range ids {
		n, err := d.Reader.Notification(ctx, tenant, id)
		if e := asError(err); e != nil && e.Code == notifier.CodeNotFound {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read notification %s: %w", id, err)
		}
		all = append(all, n)
	}
	return all, nil
}
