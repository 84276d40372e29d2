package dashboard_test

import (
	"net/http"
	"net/url"
	"testing"

	"golang.org/x/net/html"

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
		last.until(t, "it has ended", ended)
	}
	s.providers.SetFaults(nil)

	p := by.signIn(t)
	page := "/notifications/" + last.id
	p.send(t, page, formWith(t, p.get(t, page), "resolve "), url.Values{"found": {"not_sent"}, "force": {"yes"}}).wantText(t, http.StatusOK, "It is kept as not sent.")
	groups := p.get(t, "/settle")
	list := p.get(t, linkOn(groups, func(a *html.Node) bool { return textOf(a) == "Show them" }))
	if len(all(list.all("main")[0], "li")) != 2 {
		t.Errorf("want the two of the group: %s", list.text("main"))
	}
	form := formWith(t, groups, "note")
	again := url.Values{"act": {"again"}, "why": {"not in their log"}}
	p.send(t, "/settle", form, again).wantText(t, http.StatusOK, "0 of note: sent again. 2 left as they are: ")
	again.Set("force", "yes")
	p.send(t, "/settle", form, again).wantText(t, http.StatusOK, "2 of note: sent again.")
	eventually(t, func() bool { return len(s.providers.Effects()) == 5 }, func() string { return "three were sent, and two of them again" })
}
