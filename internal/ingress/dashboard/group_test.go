package dashboard_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A group action skips deliveries that were already resolved.
func TestActions_GroupOnService(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.providers.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDropReply}})
	by := &running{url: s.url}
	var last *tracked
	for _, key := range []string{"a", "b", "c"} {
		s.send(t, "note", key, "/"+key)
		var list struct{ Notifications []notifier.Notification }
		by.callAPI(t, apiKey, http.MethodGet, "/v1/notifications?key="+key, "", &list)
		last = &tracked{by: by, id: list.Notifications[0].ID.String()}
		last.waitUntil(t, "it has ended", hasEnded)
	}
	s.providers.SetFaults(nil)

	p := by.signIn(t)
	page := "/notifications/" + last.id
	p.get(t, page).wantText(t, http.StatusOK, "a late result may be recorded")
	p.submitForm(t, page, findFormName(t, p.get(t, page), "resolve "), url.Values{"found": {"not_sent"}, "force": {"yes"}}).wantText(t, http.StatusOK, "Delivery resolved as not sent.")
	page = p.get(t, "/attention").link("Review")
	group := p.get(t, page)
	group.wantText(t, http.StatusOK, "a late result may be recorded")
	list := p.get(t, group.link("View all"))
	if list.countRows() != 2 {
		t.Errorf("want the two of the group: %s", list.text("main"))
	}
	form := findFormName(t, group, "note")
	again := url.Values{"act": {"again"}, "why": {"not in their log"}}
	early := p.submitForm(t, page, form, again)
	early.wantText(t, http.StatusConflict, "0 note deliveries redriven. 2 rejected: ", "wait, or select “Resolve now”.")
	if !strings.Contains(early.Body.String(), `value="not in their log"`) {
		t.Error("the rejected form has lost its note")
	}
	again.Set("force", "yes")
	p.submitForm(t, page, form, again).wantText(t, http.StatusOK, "2 note deliveries redriven.")
	eventually(t, func() bool { return len(s.providers.Effects()) == 5 }, func() string { return "three were sent, and two of them again" })
}

func TestAttention_MergesRoutineFailures(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	now := time.Now()
	fail := func(hoursAgo int, reason notifier.Reason) {
		at := now.Add(-time.Duration(hoursAgo) * time.Hour)
		f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: at},
			notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateRejected, Reason: reason, EndedAt: at})
		f.unresolved = append(f.unresolved, ledger.UnresolvedGroup{Type: "receipt", Channel: notifier.ChannelEmail, Account: "main",
			State: notifier.StateRejected, Reason: reason, Hour: at.Truncate(time.Hour), Oldest: at, Count: 1})
	}
	for _, hoursAgo := range []int{4, 150, 30} {
		fail(hoursAgo, notifier.ReasonInvalidAddress)
	}
	link := newSite(f.config()).get(t, "/attention").link("Review")
	fail(0, notifier.ReasonInvalidAddress)
	fail(5, notifier.ReasonRefused)
	fail(6, notifier.ReasonRefused)

	s := newSite(f.config())
	group := s.get(t, link)
	group.wantText(t, http.StatusOK, "3 receipt deliveries had an invalid address")
	s.get(t, group.link("View all")).wantText(t, http.StatusOK, "Unresolved, ended ")
	for path, want := range map[string]int{"/attention": 3, group.link("Review or redrive by hour"): 6} {
		if got := s.get(t, path).countRows(); got != want {
			t.Errorf("%s: got %d groups, want %d", path, got, want)
		}
	}
	if strings.Contains(group.Body.String(), `value="redrive"`) {
		t.Error("a merged group offers a redrive")
	}
	s.submitForm(t, link, "", url.Values{"act": {"redrive"}, "why": {"fixed"}}).wantText(t, http.StatusBadRequest, "Redrive one hour at a time.")
	s.submitForm(t, link, "", url.Values{"act": {"dismiss"}, "why": {"bounces"}}).wantText(t, http.StatusOK, "3 receipt deliveries dismissed.")
}
