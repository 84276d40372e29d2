package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/filecache"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

const (
	// Notifications with more than maxSharedFiles bytes of attachments are committed apart
	// from the others, at most largeAcceptBatch at a time.
	maxSharedFiles   = 64 << 10
	largeAcceptBatch = 4
	// fullCacheDelay is how long a delivery waits while the attachments of other attempts fill the cache.
	fullCacheDelay = time.Second
)

// loadAttachments loads the delivery's files, if any. It runs before the claim and the permit, so a failure only returns
// the lease and uses up no attempt. If the files were erased, the channel rejects the email.
func (at *attempt) loadAttachments(ctx context.Context) *stop {
	if !at.lease.Terms.Attachments {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, at.timeLeft()/2))
	defer cancel()
	files, err := at.e.files.Open(ctx, at.lease.ID.Notification)
	switch {
	case errors.Is(err, corrupt.Err):
		return at.stopForUnreadable(ctx, err)
	case errors.Is(err, filecache.ErrFull):
		return requeueAfter(fullCacheDelay, notifier.ReasonDue)
	}
	at.e.health.Failures.Record(store.OpAttachments, err)
	if err != nil {
		at.e.log.Warn("delivery postponed: cannot load its attachments", "delivery", at.lease.ID.String(), "err", err)
		return requeueForLedger()
	}
	at.attachments = &files
	return nil
}

func (at *attempt) releaseAttachments() {
	if at.attachments != nil {
		at.attachments = nil
		at.e.files.Release(at.lease.ID.Notification)
	}
}
