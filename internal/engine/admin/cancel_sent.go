package admin

import (
	"context"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// awaitsReceiptFor is how long a sent Expo push is assumed to await its receipt. Expo promises one within 15 minutes.
const awaitsReceiptFor = time.Hour

// cancelRetriesOfSent records a cancellation on one person's recent Expo pushes. They are sent, so CancelAll does not
// select them, but a failure receipt could still retry them on a device whose user has signed out.
func (s *Service) cancelRetriesOfSent(ctx context.Context, sel *notifier.Selection, by notifier.Cancellation) error {
	isOnePerson := sel.Recipient != "" || sel.Address != ""
	coversSentPushes := sel.State == "" && sel.Reason == "" && (sel.Channel == "" || sel.Channel == notifier.ChannelExpo)
	if !isOnePerson || !coversSentPushes || sel.DryRun || sel.Cursor != "" || !s.hasExpoAccount() {
		return nil
	}
	search := notifier.Search{Tenant: sel.Tenant, Filter: sel.Filter, Types: sel.Types, Limit: bulkPage}
	search.Channel = notifier.ChannelExpo
	search.State = notifier.StateSent
	targets, _, err := s.selectPage(ctx, s.ledger.Search, search)
	if err != nil {
		return err
	}
	since := s.ledger.Clock.Now().Add(-awaitsReceiptFor)
	targets = slices.DeleteFunc(targets, func(t target) bool { return t.endedAt.Before(since) })
	if len(targets) == 0 {
		return nil
	}
	by.Whole = true // or the ledger would not record it on a finished delivery
	writeCtx, cancel := store.WriteContext()
	defer cancel()
	if _, err := s.ledger.CancelMany(writeCtx, sel.Tenant, idsOf(targets), by); err != nil {
		return store.WriteError(err)
	}
	return nil
}

func (s *Service) hasExpoAccount() bool {
	for key := range s.accounts() {
		if key.Channel == notifier.ChannelExpo {
			return true
		}
	}
	return false
}
