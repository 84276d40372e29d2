package dashboard_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// The form keeps a selected type whose policy has been removed.
func TestSearch_RemovedType(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.addNotification(notifier.Notification{Type: "retired", Recipient: "u_1", AcceptedAt: time.Now()}, notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent})
	w := newSite(f.config()).get(t, "/notifications?type=retired")
	w.wantText(t, http.StatusOK, "retired u_1")
	for _, option := range findDescendants(w.findElements("select")[0], "option") {
		if _, chosen := attrs(option)["selected"]; chosen && textOf(option) == "retired" {
			return
		}
	}
	t.Errorf("the form does not name the type: %s", textOf(w.findElements("select")[0]))
}

// searches returns fixed results for a recipient search and an address search.
type searches struct{ recipient, address notifier.Page }

func (s searches) Search(_ context.Context, query notifier.Search) (notifier.Page, error) {
	if query.Address != "" {
		return s.address, nil
	}
	return s.recipient, nil
}

// Address and recipient matches are merged, even if one search stops at its row limit.
func TestSearch_Address(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	ids := make([]notifier.ID, 4) // the newest first
	for i := range ids {
		ids[i] = f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: time.Now().Add(-time.Duration(i) * time.Hour)},
			notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent}).ID
	}
	for name, c := range map[string]struct {
		searches
		rows int
		more bool
	}{
		"one search hit its limit":  {searches{notifier.Page{Next: ids[2]}, notifier.Page{IDs: ids[:2]}}, 2, true},
		"both found some":           {searches{notifier.Page{IDs: ids[1:2]}, notifier.Page{IDs: ids[:3]}}, 3, false},
		"matches beyond the cursor": {searches{notifier.Page{IDs: ids[:2], Next: ids[1]}, notifier.Page{IDs: ids[2:]}}, 2, true},
	} {
		cfg := f.config()
		cfg.Desk.Searcher = c.searches
		w := newSite(cfg).get(t, "/notifications?q=ann%40example.com")
		w.wantText(t, http.StatusOK)
		older := w.link("Older") != ""
		if rows := w.countRows(); rows != c.rows || older != c.more {
			t.Errorf("%s: got %d rows, more %v; want %d, %v", name, rows, older, c.rows, c.more)
		}
	}
}
