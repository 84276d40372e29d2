package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestPossibilities_AreListedAndExplained(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	add := func(recipient string, deliveries ...notifier.DeliveryState) *notifier.Notification {
		return f.addNotification(notifier.Notification{Type: "login_code", Recipient: recipient, AcceptedAt: time.Now()}, deliveries...)
	}
	sms := func(state notifier.State, hop, effects int) notifier.DeliveryState {
		return notifier.DeliveryState{Channel: notifier.ChannelSMS, State: state, Hop: hop, PossibleEffects: effects}
	}
	once := add("once", sms(notifier.StateSent, 0, 1))
	retried := add("retried", sms(notifier.StateSent, 0, 2))
	routed := add("routed", sms(notifier.StateUnknown, 1, 1), sms(notifier.StateSent, 2, 1))
	redriven := add("redriven", sms(notifier.StateUnknown, 0, 1), sms(notifier.StateSent, 0, 1))
	redriven.Deliveries[1].RedriveOf = redriven.Deliveries[0].ID
	s := newSite(f.config())

	for n, why := range map[*notifier.Notification]string{
		retried:  "an attempt with an unknown outcome was retried, so 2 attempts may have arrived",
		routed:   "another step of the route may also have arrived",
		redriven: "this is a redrive of a delivery that may have arrived",
	} {
		s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Possibly duplicated: "+why)
	}
	s.get(t, "/notifications/"+routed.ID.String()).wantText(t, http.StatusOK, "Possibly lost:")
	if text := s.get(t, "/notifications/"+once.ID.String()).text("main"); strings.Contains(text, "Possibly") {
		t.Errorf("a message that was sent once is in doubt: %s", text)
	}

	for query, want := range map[string]struct {
		rows, marked int
		refreshes    bool
	}{
		"":                                  {4, 3, true},
		"possibly=duplicated":               {3, 3, false},
		"possibly=lost":                     {2, 0, false},
		"possibly=duplicated&q=retried":     {1, 1, false},
		"possibly=duplicated&state=unknown": {0, 0, false},
	} {
		page := s.get(t, "/notifications?"+query)
		got := want
		got.rows = page.countRows()
		got.marked = 0
		for _, row := range page.findElements("tr") {
			if strings.Contains(textOf(row), "possibly duplicated") {
				got.marked++
			}
		}
		_, got.refreshes = attrs(page.findElements("section")[0])["data-live"]
		if got != want {
			t.Errorf("%q: got %+v, want %+v", query, got, want)
		}
	}
	s.get(t, "/notifications?possibly=twice").wantText(t, http.StatusOK, "must be one of duplicated")
}

func TestOverview_FigureOfTypeLinksToType(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.tallies = []ledger.Tally{{From: time.Now(), Type: "login_code", Metric: tally.PossiblyDuplicated, Count: 7}}
	row := findDescendants(newSite(f.config()).get(t, "/").findElements("tbody")[0], "a")
	link := attr(row[len(row)-1], "href")
	for _, want := range []string{"type=login_code", "possibly=duplicated", "within=all", "ended_since="} {
		if !strings.Contains(link, want) {
			t.Errorf("the link %s lacks %s", link, want)
		}
	}
}
