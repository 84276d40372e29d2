package dashboard_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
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
	p.submitForm(t, page, findFormName(t, p.get(t, page), "resolve "), url.Values{"found": {"not_sent"}, "force": {"yes"}}).wantText(t, http.StatusOK, "Delivery resolved as not sent.")
	page = p.get(t, "/attention").link("Review")
	group := p.get(t, page)
	list := p.get(t, group.link("View all"))
	if list.countRows() != 2 {
		t.Errorf("want the two of the group: %s", list.text("main"))
	}
	form := findFormName(t, group, "note")
	again := url.Values{"act": {"again"}, "why": {"not in their log"}}
	p.submitForm(t, page, form, again).wantText(t, http.StatusOK, "0 note deliveries redriven. 2 rejected: ")
	again.Set("force", "yes")
	p.submitForm(t, page, form, again).wantText(t, http.StatusOK, "2 note deliveries redriven.")
	eventually(t, func() bool { return len(s.providers.Effects()) == 5 }, func() string { return "three were sent, and two of them again" })
}
