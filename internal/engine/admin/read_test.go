package admin

import (
	"context"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// storedBatch is a store.BatchReader that returns itself.
type storedBatch map[notifier.ID]*notifier.Notification

func (b storedBatch) Notifications(context.Context, string, []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	return b, nil
}

func TestNotifications_SetsPossibly(t *testing.T) {
	t.Parallel()
	id := notifier.ID{1}
	batch := storedBatch{id: {Deliveries: []notifier.DeliveryState{{State: notifier.StateSent, PossibleEffects: 2}}}}
	s := &Service{ledger: &store.Ledger{Batches: batch}}
	all, err := s.Notifications(t.Context(), "shop", []notifier.ID{id})
	if err != nil || len(all) != 1 {
		t.Fatalf("got %v, %v; want one notification", all, err)
	}
	if got := all[0].Deliveries[0].Possibly; !slices.Equal(got, []notifier.Possibility{notifier.PossiblyDuplicated}) {
		t.Errorf("got %v, want [duplicated]", got)
	}
}
