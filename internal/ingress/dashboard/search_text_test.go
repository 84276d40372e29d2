package dashboard_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// failingAddressSearch finds one notification by recipient, and fails every search by address.
type failingAddressSearch struct {
	calls.Backend
	found notifier.ID
}

func (s failingAddressSearch) Search(_ context.Context, query notifier.Search) (notifier.Page, error) {
	if query.Address != "" {
		return notifier.Page{}, errors.New("timeout")
	}
	return notifier.Page{IDs: []notifier.ID{s.found}}, nil
}

func TestSearch_FailedAddressSearch(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent})
	cfg := f.config()
	cfg.Calls.Backend = failingAddressSearch{f, n.ID}
	s := newSite(cfg)
	if page := s.get(t, "/notifications?q=ann@example.com"); page.Code < http.StatusInternalServerError {
		t.Errorf("an email address: got status %d, want an error instead of partial results", page.Code)
	}
	if page := s.get(t, "/notifications?q="+strings.Repeat("ab", 32)); page.countRows() != 1 {
		t.Errorf("a hash that is a recipient ID: got %s, want one row without a search by address", page.text("main"))
	}
}
