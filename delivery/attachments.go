package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/filecache"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// Notifications with more than maxSharedFiles bytes of attachments are committed apart
	// from the others, at most largeAcceptBatch at a time.
	maxSharedFiles   = 64 << 10
	largeAcceptBatch = 4
	// reloadDelay is how long a delivery waits after its attachments could not be loaded.
	reloadDelay = time.Second
)

// loadAttachments loads the delivery's files, if any, and reports whether the attempt may
// continue. It runs before the claim and the permit, so a failure only returns the lease and
// uses up no attempt. If the files were erased, the channel rejects the email.
func (w *work) loadAttachments(ctx context.Context) bool {
	if !w.lease.Terms.Attachments {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, min(store.Timeout, w.timeLeft()/2))
	defer cancel()
	files, err := w.e.files.Open(ctx, w.lease.ID.Notification)
	if errors.Is(err, corrupt.Err) {
		w.skipUnreadable(err)
		return false
	}
	if err != nil {
		reason := notifier.ReasonDue
		if !errors.Is(err, filecache.ErrFull) {
			reason = notifier.ReasonLedgerError
			w.e.log.Warn("delivery postponed: cannot load its attachments", "delivery", w.lease.ID.String(), "err", err)
			w.e.health.Failures.Record(store.OpAttachments, err)
		}
		w.requeue(ledger.Return{Reason: reason, After: reloadDelay})
		return false
	}
	w.e.health.Failures.Record(store.OpAttachments, nil)
	w.attachments = &files
	return true
}

func (w *work) releaseAttachments() {
	if w.attachments != nil {
		w.attachments = nil
		w.e.files.Release(w.lease.ID.Notification)
	}
}
