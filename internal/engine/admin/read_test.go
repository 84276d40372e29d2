package admin

import (
	"context"
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
)

// oneNotification is a ledger that holds a single notification.
type oneNotification struct {
	store.Database
	stored *notifier.Notification
}

func (l oneNotification) Notification(_ context.Context, _ string, id notifier.ID) (*notifier.Notification, error) {
	if id != l.stored.ID {
		return nil, &notifier.Error{Code: notifier.CodeNotFound}
	}
	return l.stored, nil
}

func TestNotifications_SetsPossiblyAndOmitsMissing(t *testing.T) {
	t.Parallel()
	for _, shared := range []bool{false, true} {
		n := &notifier.Notification{ID: notifier.ID{1}, Deliveries: []notifier.DeliveryState{{State: notifier.StateSent, PossibleEffects: 2}}}
		var db store.Database = oneNotification{stored: n}
		if shared {
			db = enginetest.Shared{Database: db}
		}
		s := &Service{ledger: store.New(db)}
		all, err := s.Notifications(t.Context(), "shop", []notifier.ID{{2}, n.ID})
		if err != nil || len(all) != 1 {
			t.Fatalf("shared %t: got %v, %v; want one notification", shared, all, err)
		}
		if got := all[0].Deliveries[0].Possibly; !slices.Equal(got, []notifier.Possibility{notifier.PossiblyDuplicated}) {
			t.Errorf("shared %t: got %v, want [duplicated]", shared, got)
		}
	}
}
