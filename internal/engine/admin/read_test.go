package admin

import (
	"context"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// oneNotification is a ledger that holds a single notification.
type oneNotification struct {
	store.Database
	stored *notifier.Notification
}

func (l oneNotification) Notifications(context.Context, string, []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	return map[notifier.ID]*notifier.Notification{l.stored.ID: l.stored}, nil
}

func TestNotifications_SetsPossiblyAndOmitsMissing(t *testing.T) {
	t.Parallel()
	n := &notifier.Notification{ID: notifier.ID{1}, Deliveries: []notifier.DeliveryState{{State: notifier.StateSent, PossibleEffects: 2}}}
	s := &Service{ledger: store.New(oneNotification{stored: n})}
	all, err := s.Notifications(t.Context(), "shop", []notifier.ID{{2}, n.ID})
	if err != nil || len(all) != 1 {
		t.Fatalf("got %v, %v; want one notification", all, err)
	}
	if got := all[0].Deliveries[0].Possibly; !slices.Equal(got, []notifier.Possibility{notifier.PossiblyDuplicated}) {
		t.Errorf("got %v, want [duplicated]", got)
	}
}
