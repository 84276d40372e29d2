package dashboard_test

import (
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// pagePathsOf returns the pages for which f has data.
func pagePathsOf(f *fake) []string {
	paths := []string{"/", "/notifications", "/notifications?q=u_42", "/attention", "/attention?type=weekly_digest", "/pauses", "/policies?type=price_drop",
		"/notifications?possibly=lost", "/notifications?possibly=duplicated", "/suppressions", "/fanouts", "/fanouts?id=" + f.fanouts[0].ID}
	for _, n := range f.notifications {
		paths = append(paths, "/notifications/"+n.ID.String())
	}
	return paths
}

// Every page renders with one h1, even if the ledger is unavailable.
func TestPages(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		broken error
	}{
		{"healthy", nil},
		{"ledger unavailable", errors.New("no route to 10.0.0.7")},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			f := newIncidentFake(t, time.Now())
			f.broken = tc.broken
			s := newSite(f.config())
			for _, path := range pagePathsOf(f) {
				w := s.get(t, path)
				reads := strings.HasPrefix(path, "/notifications")
				if want := tc.broken != nil && reads; (w.Code != http.StatusOK) != want {
					t.Errorf("%s: got status %d: %s", path, w.Code, w.text("main"))
				}
				if n := len(w.findElements("h1")); n != 1 {
					t.Errorf("%s: got %d headings, want 1", path, n)
				}
				if strings.Contains(w.Body.String(), "10.0.0.7") || strings.Contains(w.Body.String(), "ann@example.com") {
					t.Errorf("%s reveals an internal error or an address", path)
				}
			}
		})
	}
}

func TestOverview(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newIncidentFake(t, now)
	s := newSite(f.config())
	s.get(t, "/?range=15m").wantText(t, http.StatusOK, "Sent 1,200 99.8% of deliveries", "Finished 1,203 deliveries")
	// The list includes delivered messages, and those that were accepted before the range.
	const sent = `^/notifications\?ended_since=[^&]+&state=sent%2Cdelivered&type=price_drop&within=all$`
	if got := s.get(t, "/?range=15m").link("300"); !regexp.MustCompile(sent).MatchString(got) {
		t.Errorf("the Sent figure links to %q, want %s", got, sent)
	}
	s.get(t, "/?range=7d").wantText(t, http.StatusOK, "Finished 322,807 deliveries")
	s.get(t, "/?range=1y").wantText(t, http.StatusBadRequest, "Range: must be one of 15m, 1h, 6h, 24h, 7d.")
	s.get(t, "/?range=24h").wantText(t, http.StatusOK, "sms.main stopped sending 8 min ago: the provider rejects the account's credentials",
		"3 weekly_digest deliveries have an unknown outcome (oldest 12 min) Review", "1,204 order_shipped deliveries ran out of attempts (oldest 3 h)",
		"Sent 321,600", "Unknown 3", "Failed 1,204", "order_shipped at least once send_first 0 241,200 1,204", "order_shipped 17 0 0 242,404")

	f.accounts[2].State = alarm.AccountWorking
	if got := s.get(t, "/").text("h1"); got != "1,204 order_shipped deliveries ran out of attempts (oldest 3 h)" {
		t.Errorf("got %q first, want the send_first failures", got)
	}
	f.backlog = []ledger.Backlog{{Channel: notifier.ChannelEmail, State: notifier.StatePending, Reason: notifier.ReasonDue, Count: 1240, OldestDue: now.Add(-30 * time.Minute)},
		{Channel: notifier.ChannelAPNs, State: notifier.StatePending, Reason: notifier.ReasonDue, Count: 9, OldestDue: now.Add(-time.Second)}}
	late := f.config()
	late.Calls.Health = &monitoredFake{fake: f, queue: status.Queue{
		Lanes:    map[notifier.Lane]time.Time{{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityHigh}: now.Add(-30 * time.Minute)},
		Accounts: map[account.Key]alarm.AccountView{{Channel: notifier.ChannelEmail, Name: "main"}: {BelongsToSite: true}},
	}}
	if got := newSite(late).get(t, "/").text("h1"); !strings.HasPrefix(got, "Deliveries of email.main with high priority are overdue by 30m") {
		t.Errorf("got %q first, want the overdue deliveries", got)
	}
	newSite(f.config()).get(t, "/").wantText(t, http.StatusOK, "Queue depth 1,249 deliveries", "Oldest due 30 min")
	f.broken = &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is read-only"}
	if got := s.get(t, "/").text("h1"); got != "Not accepting notifications: the ledger is read-only" {
		t.Errorf("got %q first, want that nothing is accepted", got)
	}
	if got := newSite(newFake(t).config()).get(t, "/").text("h1"); got != "No problems detected" {
		t.Errorf("got %q on a good day", got)
	}
}

// The search field opens a notification by ID or key, or lists a recipient's.
func TestSearch(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	n := f.notifications[0]
	page := "/notifications/" + n.ID.String()
	for typed, want := range map[string]string{
		n.ID.String(): page, " " + n.ID.String() + " ": page, n.Deliveries[0].ID.String(): page + "#" + n.Deliveries[0].ID.String(), n.Key: page,
	} {
		w := s.get(t, "/notifications?q="+url.QueryEscape(typed))
		if got := w.Header().Get("Location"); w.Code != http.StatusSeeOther || got != want {
			t.Errorf("%q: got %d to %q, want %q", typed, w.Code, got, want)
		}
	}
	if got := s.get(t, "/notifications/"+n.Deliveries[0].ID.String()).Header().Get("Location"); got != page+"#"+n.Deliveries[0].ID.String() {
		t.Errorf("the page of a delivery leads to %q, want it on that of its notification", got)
	}
	day := func(days int) string {
		return "q=u_42&within=1h&day=" + n.AcceptedAt.UTC().AddDate(0, 0, days).Format(time.DateOnly)
	}
	for query, want := range map[string]int{"q=u_42": 2, "": 6, "state=unknown": 3, "type=login_code": 1, "q=nobody": 0, day(-2): 0, day(1): 0} {
		if got := s.get(t, "/notifications?"+query).countRows(); got != want {
			t.Errorf("%q: got %d rows, want %d", query, got, want)
		}
	}
	s.get(t, "/notifications?state=lost").wantText(t, http.StatusOK, "State: must be one of pending, sending, sent")
	s.get(t, "/notifications?"+day(0)).wantText(t, http.StatusOK, "Accepted on "+n.AcceptedAt.UTC().Format("2 Jan 2006")+" (UTC), newest first", "sent price_drop u_42 apns sent 1 price_drop/u_42")
	s.get(t, "/notifications?day=monday").wantText(t, http.StatusOK, "Day: must be a date such as 20")
	s.get(t, "/notifications?ended=noon").wantText(t, http.StatusOK, "Ended: must be a time such as 20")
	s.get(t, "/notifications?within=year").wantText(t, http.StatusOK, "Within: must be one of 15m, 1h, 6h, 24h, 7d, 30d, all.")
	s.get(t, "/notifications?cursor=x").wantText(t, http.StatusOK, "Cursor: must be the next_cursor of the previous page.")
}

func TestNotification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(12 * time.Hour) // until noon
		f := newIncidentFake(t, time.Now())
		s := newSite(f.config())
		page := func(i int) response { return s.get(t, "/notifications/"+f.notifications[i].ID.String()) }
		unknown := "Outcome unknown: the connection closed before the response arrived"
		for i, want := range []string{"Sent once; accepted by APNs at 11:55:02 UTC", unknown, unknown, unknown,
			"Pending: the provider is rate limiting requests, next attempt at 12:09:00 UTC", "Sent to 1 of 3 addresses, 2 not sent"} {
			if got := page(i).text("h1"); got != want {
				t.Errorf("got summary %q, want %q", got, want)
			}
		}
		page(0).wantText(t, http.StatusOK, "5 min ago", "Replays absorbed 2", "Provider ID 8d5b1f5e", "Now 20 % off")
		page(4).wantText(t, http.StatusOK, "hidden because it contains secrets (code).", "a***@example.com")
		page(5).wantText(t, http.StatusOK, "Sent, and may have arrived up to 2 times; accepted by APNs at 09:01:02", "Not sent: frequency cap per-order")
		s.get(t, "/notifications/ntf_x").wantText(t, http.StatusNotFound, "Notification not found.")
	})
}

// A redrive's summary includes the possible effects of the original.
func TestNotification_Redriven(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	now := time.Now()
	n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: now},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, State: notifier.StateUnknown, Reason: notifier.ReasonTimeOut, PossibleEffects: 1,
			Acts: []notifier.ActView{{At: now, Act: notifier.ActNotSent, By: "ann"}, {At: now, Act: notifier.ActRedrive, By: "ann"}}},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, State: notifier.StateSent, PossibleEffects: 1})
	n.Deliveries[1].RedriveOf = n.Deliveries[0].ID
	w := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
	if got := w.text("h1"); got != "Sent, and may have arrived up to 2 times" {
		t.Errorf("got summary %q", got)
	}
	w.wantText(t, http.StatusOK, "Resolved as not sent by ann This delivery was redriven. View the new delivery", "Queued as a redrive")
}

// The preview has no scripts, remote resources or links.
func TestEmailPreview(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	n := f.notifications[1]
	frame := s.get(t, "/notifications/"+n.ID.String()).findElements("iframe")[0]
	if _, there := attrs(frame)["sandbox"]; !there || attr(frame, "sandbox") != "" {
		t.Errorf("the frame is not sandboxed: %v", frame.Attr)
	}
	w := s.get(t, attr(frame, "src"))
	want := `<h1 style="color:#0a0">Your week</h1><p>Three <a>articles</a>.</p><img alt="">`
	if got := w.Body.String(); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	if p := w.Header().Get("Content-Security-Policy"); !strings.Contains(p, "default-src 'none'") || !strings.Contains(p, "sandbox;") {
		t.Errorf("got the policy %q", p)
	}
	code := f.notifications[4]
	for _, path := range []string{n.ID.String() + "/mail/1", n.ID.String() + "/mail/-1", n.ID.String() + "/mail/x", code.ID.String() + "/mail/0"} {
		s.get(t, "/notifications/"+path).wantText(t, http.StatusNotFound, "Email not found.")
	}
}

// Each action reaches the engine once, with its reason, and is confirmed.
func TestActions(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	unknown, waiting, many := f.notifications[1], f.notifications[4], f.notifications[5]
	page := func(n *notifier.Notification) string { return "/notifications/" + n.ID.String() }
	why := url.Values{"why": {"in their log"}}
	with := func(more ...string) url.Values {
		v := url.Values{"why": why["why"]}
		for i := 0; i < len(more); i += 2 {
			v.Set(more[i], more[i+1])
		}
		return v
	}
	resolve := "resolve " + unknown.Deliveries[0].ID.String()
	s.submitForm(t, page(unknown), resolve, with("found", "sent", "force", "yes")).wantText(t, http.StatusOK, "Delivery resolved as sent.")
	s.submitForm(t, page(unknown), resolve, with("found", "again")).wantText(t, http.StatusOK, "Delivery redriven.")
	s.submitForm(t, page(many), "redrive "+many.Deliveries[1].ID.String(), why).wantText(t, http.StatusOK, "Delivery redriven.")
	s.submitForm(t, page(waiting), "cancel", why).wantText(t, http.StatusOK, "Too late to cancel")
	s.submitForm(t, "/pauses", "resume pau_a1", why).wantText(t, http.StatusOK, "Resumed: type price_drop, all tenants.")
	s.submitForm(t, "/pauses", "pause", with("type", "login_code", "until", "1h")).wantText(t, http.StatusOK, "Paused: type login_code, all tenants.", "loopback in their log")
	want := []string{"resolve as sent by force: in their log", "resolve as not sent: in their log", "redrive: in their log", "redrive: in their log",
		"cancel by loopback: in their log", "resume pau_a1 by loopback: in their log", "pause login_code by loopback: in their log"}
	if diff := cmp.Diff(want, f.recordedActions()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// A group action applies to exactly the deliveries of the group.
func TestActions_Group(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	other := f.notifications[3]
	other.Deliveries[0].Account = "second"
	s := newSite(f.config())
	page := s.get(t, "/attention").link("weekly_digest")
	form := findFormName(t, s.get(t, page), "weekly_digest")
	s.submitForm(t, page, form, url.Values{"act": {"not_sent"}}).wantText(t, http.StatusBadRequest, "Note: is required")
	s.submitForm(t, page, form, url.Values{"why": {"x"}}).wantText(t, http.StatusBadRequest, "Choose an action.")
	s.submitForm(t, page, form, url.Values{"act": {"not_sent"}, "why": {"not in their log"}}).wantText(t, http.StatusOK, "2 weekly_digest deliveries resolved as not sent.")
	if diff := cmp.Diff([]string{"resolve as not sent: not in their log", "resolve as not sent: not in their log"}, f.recordedActions()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// An invalid form changes nothing, shows the error and keeps the input.
func TestActions_InvalidForms(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	s := newSite(f.config())
	w := s.submitForm(t, "/pauses", "pause", url.Values{"why": {"the shop is closed"}})
	w.wantText(t, http.StatusBadRequest, "Choose a tenant, a type, a channel or an account to pause.")
	if !strings.Contains(w.Body.String(), `value="the shop is closed"`) {
		t.Error("the input was lost")
	}
	page := "/notifications/" + f.notifications[1].ID.String()
	resolve := "resolve " + f.notifications[1].Deliveries[0].ID.String()
	s.submitForm(t, page, resolve, nil).wantText(t, http.StatusBadRequest, "Choose an action.")
	s.submitForm(t, page, resolve, url.Values{"found": {"sent"}, "why": {strings.Repeat("x", calls.MaxWhy+1)}}).wantText(t, http.StatusBadRequest, "Note: must be at most 1024 bytes")
	s.submitForm(t, page, resolve, url.Values{"found": {"again"}, "expires": {"never"}}).wantText(t, http.StatusBadRequest, "Expires: must be one of 1h, 24h.")
	s.submitForm(t, page, resolve, url.Values{"form": {"burn"}}).wantText(t, http.StatusBadRequest, "Choose an action.")
	if got := f.recordedActions(); len(got) > 0 {
		t.Errorf("got %q done", got)
	}
}
