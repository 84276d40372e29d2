package dashboard_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// withTwoTabs runs a test with two tabs on one SQLite node, and with one tab on each of two Postgres nodes.
func withTwoTabs(t *testing.T, test func(*testing.T, *shop, tabs)) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		s := startShop(t)
		test(t, s, openTabs(t, []*shop{s, s}))
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		nodes := startShopNodes(t)
		test(t, nodes[0], openTabs(t, nodes))
	})
}

// loseReply sends an at-most-once email that arrives, but ends as unknown.
func (s *shop) loseReply(key string) notifier.Notification {
	s.t.Helper()
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultDropReply}})
	defer s.providers.SetFaults(nil)
	return s.send("news", key, key, emailTo(key+"@example.com"))
}

// reject sends an email that bounces, and removes the suppression, so that it can be both redriven and resent.
func (s *shop) reject(key string) notifier.Notification {
	s.t.Helper()
	n := s.bounce("statement", key, key, emailTo(key+"@example.com"))
	var list struct{ Suppressions []notifier.Suppression }
	s.callAPI(s.t, apiKey, http.MethodGet, "/v1/suppressions", "", &list)
	for _, suppression := range list.Suppressions {
		s.callAPI(s.t, apiKey, http.MethodDelete, "/v1/suppressions/"+suppression.ID, "", nil)
	}
	return n
}

// countCopies returns how many redrives and resends a notification has.
func (s *shop) countCopies(id notifier.ID) int {
	s.t.Helper()
	var n notifier.Notification
	s.callAPI(s.t, apiKey, http.MethodGet, "/v1/notifications/"+id.String(), "", &n)
	return len(n.Deliveries) - 1 + len(n.Deliveries[0].Resends)
}

func (s *site) fillDeliveryForm(t *testing.T, n notifier.Notification, name string, fields url.Values) filledForm {
	t.Helper()
	return s.fillForm(t, "/notifications/"+n.ID.String(), name+" "+n.Deliveries[0].ID.String(), fields)
}

// wantWarning checks that the page starts with a report that is not styled as a success.
func (a response) wantWarning(t *testing.T, prefix string) {
	t.Helper()
	if got := a.text("main"); !strings.HasPrefix(got, prefix) || !strings.Contains(a.Body.String(), `class="note doubt"`) {
		t.Errorf("got status %d and %q, want the warning %q", a.Code, got, prefix)
	}
}

func TestFormRule_GroupOmitsLaterFailures(t *testing.T) {
	withTwoTabs(t, func(t *testing.T, s *shop, both tabs) {
		began := time.Now()
		seen := s.loseReply("seen")
		path := both[0].awaitText(t, "/attention", "Review").link("Review")
		form := both[0].fillForm(t, path, "", url.Values{"act": {"again"}, "why": {"not in the log"}, "force": {"yes"}})
		later := s.loseReply("later")
		isOneGroup := began.Truncate(time.Hour).Equal(time.Now().Truncate(time.Hour))

		page := both[1].submit(t, form)
		page.wantText(t, http.StatusOK, "1 news delivery redriven.")
		if isOneGroup {
			page.wantText(t, http.StatusOK, "1 more failed after the page was loaded, and was not changed.", "1 news delivery has an unknown outcome")
		}
		both[0].submit(t, form).wantWarning(t, "Already done")
		if got, other := s.countCopies(seen.ID), s.countCopies(later.ID); got != 1 || other != 0 {
			t.Errorf("got %d and %d copies, want 1 of the delivery on the page and none of the later one", got, other)
		}
	})
}

func TestBulkAPI_EndedUntil(t *testing.T) {
	withTwoTabs(t, func(t *testing.T, s *shop, _ tabs) {
		seen := s.loseReply("seen")
		filter := `"everyone": true, "filter": {"type": "news", "ended_until": "` + time.Now().Format(time.RFC3339Nano) + `"`
		later := s.loseReply("later")
		s.callAPI(t, apiKey, http.MethodPost, "/v1/resolutions", `{"sent": false, "force": true, "redrive": true, `+filter+`}}`, nil)
		if got, other := s.countCopies(seen.ID), s.countCopies(later.ID); got != 1 || other != 0 {
			t.Errorf("got %d and %d copies, want 1 of the earlier delivery and none of the later one", got, other)
		}
		for _, path := range []string{"/v1/cancellations", "/v1/redrives"} {
			if status := s.callAPI(t, apiKey, http.MethodPost, path, `{`+filter+`, "state": "pending"}}`, nil); status != http.StatusBadRequest {
				t.Errorf("%s: got status %d for unfinished deliveries, want 400", path, status)
			}
		}
	})
}

// A late bounce adds a delivery that ended before those on the page.
func TestFormRule_GroupDetectsLateBounce(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	hour := time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: hour},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateRejected, Reason: notifier.ReasonRefused, EndedAt: hour})
	f.unresolved = []ledger.UnresolvedGroup{{Type: "receipt", Channel: notifier.ChannelEmail, Account: "main",
		State: notifier.StateRejected, Reason: notifier.ReasonRefused, Hour: hour, Oldest: hour, Count: 1}}
	s := newSite(f.config())
	form := s.fillForm(t, s.get(t, "/attention").link("Review"), "", url.Values{"act": {"redrive"}, "why": {"fixed"}})
	f.unresolved[0].Count++

	s.submit(t, form).wantText(t, http.StatusConflict, "nothing was changed", "2 receipt deliveries failed", "Proceed even if more deliveries join")
	if got := f.recordedActions(); len(got) > 0 {
		t.Errorf("got %q, want no action", got)
	}
	form.values.Set("include_new", "yes")
	s.submit(t, form).wantText(t, http.StatusOK, "redriven.")
}

// timedOutCounts is an Inspector whose counts are lower bounds that vary.
type timedOutCounts struct {
	dashboard.Inspector
	calls *atomic.Int64
}

func (i timedOutCounts) CountSelected(_ context.Context, _ string, f notifier.Filter) (admin.Count, error) {
	return admin.Count{Deliveries: 100 * int(i.calls.Add(1)), More: true, Latest: f.EndedSince}, nil
}

func TestFormRule_GroupTooLargeToCount(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	hour := time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: hour},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateRejected, Reason: notifier.ReasonRefused, EndedAt: hour})
	f.unresolved = []ledger.UnresolvedGroup{{Type: "receipt", Channel: notifier.ChannelEmail, Account: "main",
		State: notifier.StateRejected, Reason: notifier.ReasonRefused, Hour: hour, Oldest: hour, Count: 1}}
	cfg := f.config()
	cfg.Inspector = timedOutCounts{cfg.Inspector, new(atomic.Int64)}
	s := newSite(cfg)
	form := s.fillForm(t, s.get(t, "/attention").link("Review"), "", url.Values{"act": {"redrive"}, "why": {"fixed"}})
	s.submit(t, form).wantText(t, http.StatusOK, "redriven.", "At least")
}

func TestFormRule_ResolveAndRedriveChecksTheRevision(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	n := s.loseReply("a")
	form := tab.fillDeliveryForm(t, n, "resolve", url.Values{"found": {"again"}, "force": {"yes"}})
	form.values.Set("revision", "1")
	tab.submit(t, form).wantText(t, http.StatusConflict, "so nothing more was sent")
	if got := s.countCopies(n.ID); got != 0 {
		t.Errorf("got %d copies, want none", got)
	}
}

func TestFormRule_RedriveAndResendSendOneCopy(t *testing.T) {
	withTwoTabs(t, func(t *testing.T, s *shop, both tabs) {
		open := func(key string) (notifier.ID, [2]filledForm) {
			n := s.reject(key)
			return n.ID, [2]filledForm{both[0].fillDeliveryForm(t, n, "redrive", nil), both[1].fillDeliveryForm(t, n, "resend", nil)}
		}
		wantOneCopy := func(id notifier.ID, key string) {
			t.Helper()
			if got := s.countCopies(id); got != 1 {
				t.Fatalf("%s: got %d copies, want 1", key, got)
			}
			eventually(t, func() bool { return s.countEmailsTo(key) == 1 }, func() string { return key + " has arrived once" })
		}
		for first, key := range []string{"redriven", "resent"} {
			id, forms := open(key)
			both[first].submit(t, forms[first]).wantText(t, http.StatusOK)
			both[1-first].submit(t, forms[1-first]).wantText(t, http.StatusConflict, "so nothing more was sent")
			wantOneCopy(id, key)
		}
		for round := range 5 {
			key := fmt.Sprint("race", round)
			id, forms := open(key)
			var clicks sync.WaitGroup
			for i, tab := range both {
				clicks.Go(func() { tab.submit(t, forms[i]) })
			}
			clicks.Wait()
			wantOneCopy(id, key)
		}
	})
}

// hold makes the cap of the type overdue hold more deliveries, and returns the page of its pause.
func (s *shop) hold(tab *site, name string, more, waiting int) string {
	s.t.Helper()
	for i := range more {
		s.enqueue(apiKey, "overdue", fmt.Sprint(name, i))
	}
	eventually(s.t, func() bool { return s.countEmailsTo("overdue") >= 3 }, func() string { return "the cap is full" })
	path := tab.awaitText(s.t, "/pauses", "Review").link("Review")
	tab.awaitText(s.t, path, fmt.Sprint("Waiting ", waiting, " deliver"))
	return path
}

func TestFormRule_CapPause(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	open := func(path string) (cancel, release filledForm) {
		page := tab.get(t, path)
		return tab.fillForm(t, path, findFormName(t, page, "cancel"), nil), tab.fillForm(t, path, findFormName(t, page, "resume"), nil)
	}
	cancel, release := open(s.hold(tab, "overdue-a", 5, 2))
	path := s.hold(tab, "overdue-b", 1, 3)
	for _, outdated := range []filledForm{cancel, release} {
		tab.submit(t, outdated).wantText(t, http.StatusConflict, "More deliveries have joined", "Waiting 3 deliveries")
	}

	cancel, release = open(path)
	tab.submit(t, cancel).wantText(t, http.StatusOK, "3 overdue deliveries cancelled.")
	tab.submit(t, release).wantWarning(t, "Already cancelled: on-call")

	cancel, release = open(s.hold(tab, "overdue-c", 1, 1))
	s.hold(tab, "overdue-d", 1, 2)
	release.values.Set("include_new", "yes")
	tab.submit(t, release).wantText(t, http.StatusOK, "2 overdue deliveries released.")
	tab.submit(t, cancel).wantWarning(t, "Already released: on-call")
	eventually(t, func() bool { return s.countEmailsTo("overdue") == 5 }, func() string { return "the released emails have arrived" })
}

// One delivery leaves the pause and another joins it, so the count is unchanged.
func TestFormRule_CapPauseWithAReplacedDelivery(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	s.hold(tab, "overdue-a", 4, 1)
	leaving := s.enqueue(apiKey, "overdue", "overdue-b")
	path := s.hold(tab, "", 0, 2)
	release := tab.fillForm(t, path, findFormName(t, tab.get(t, path), "resume"), nil)
	tab.submitForm(t, "/notifications/"+leaving.ID.String(), "cancel", nil).wantText(t, http.StatusOK, "Cancelled 1 of 1")
	s.hold(tab, "overdue-c", 1, 2)
	tab.submit(t, release).wantText(t, http.StatusConflict, "More deliveries have joined")
}

func TestFormRule_SecondTabReportsAlreadyDone(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	submitTwice := func(form filledForm, want string) {
		t.Helper()
		first := tab.submit(t, form)
		if first.wantText(t, http.StatusOK, want); strings.Contains(first.Body.String(), `class="note doubt"`) {
			t.Errorf("%q is styled as a warning", want)
		}
		tab.submit(t, form).wantWarning(t, "Already done: ")
	}
	submitNamed := func(path, word, want string) {
		t.Helper()
		submitTwice(tab.fillForm(t, path, findFormName(t, tab.get(t, path), word), nil), want)
	}
	submitTwice(tab.fillDeliveryForm(t, s.loseReply("a"), "resolve", url.Values{"found": {"sent"}, "force": {"yes"}}), "Delivery resolved as sent.")
	submitTwice(tab.fillDeliveryForm(t, s.reject("b"), "redrive", nil), "Delivery redriven.")
	submitTwice(tab.fillForm(t, "/suppressions", "add", url.Values{"recipient": {"a"}}), "Suppression added.")
	submitNamed("/suppressions", "remove", "Suppression removed.")
	submitTwice(tab.fillForm(t, "/pauses", "pause", url.Values{"type": {"statement"}}), "Paused: ")
	submitNamed("/notifications/"+s.enqueue(apiKey, "statement", "c").ID.String(), "cancel", "Cancelled 1 of 1 delivery.")
	var fanout struct{ ID string }
	s.callAPI(t, apiKey, http.MethodPost, "/v1/fanouts", `{"type": "statement", "key": "d", "recipients": [{"recipient": "d", "to": `+emailTo("d@example.com")+`}]}`, &fanout)
	submitNamed("/fanouts?id="+fanout.ID, "cancel", "Cancelled the fan-out.")
	submitNamed("/pauses", "resume", "Resumed: ")
}

func TestFormRule_SecondCancelOfAMessageInFlight(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateSending, Acts: []notifier.ActView{{Act: notifier.ActCancel}}})
	s := newSite(f.config())
	s.submitForm(t, "/notifications/"+n.ID.String(), "cancel", nil).wantWarning(t, "Too late to cancel")
}

func TestResolve_ErrorsNameOnlyControlsAndKeepTheNote(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	form := tab.fillDeliveryForm(t, s.loseReply("a"), "resolve", url.Values{"found": {"sent"}, "why": {"in their log"}})
	early := tab.submit(t, form)
	if got := early.text("main"); !strings.HasPrefix(got, "The attempt ended") || !strings.Contains(early.Body.String(), `value="in their log"`) {
		t.Errorf("want an error without a field name, and the note in its field: %s", got)
	}
	early.wantText(t, http.StatusConflict, "wait, or select “Resolve now”.")
	form.values.Set("force", "yes")
	tab.submit(t, form)
	form.values.Set("found", "not_sent")
	tab.submit(t, form).wantText(t, http.StatusConflict, "The delivery was already resolved the opposite way", "Your note was: in their log")
}

func TestSuppress_WarnsOfUnusedRecipient(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.send("statement", "k", "u_1", emailTo("ann@example.com"))
	s.signIn(t).submitForm(t, "/suppressions", "add", url.Values{"recipient": {"ann@example.com"}}).
		wantWarning(t, "Suppression added. However, no notification has used this recipient ID")
}

func TestResend_RejectsSpacesAndSuppressedAddresses(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	tab := s.signIn(t)
	n := s.bounce("statement", "k", "u_1", emailTo("typo@example.com"))
	tab.submitForm(t, "/suppressions", "add", url.Values{"address": {"bob@example.com"}})
	resend := func(address string) response {
		return tab.submit(t, tab.fillDeliveryForm(t, n, "resend", url.Values{"address": {address}}))
	}
	resend("  ").wantText(t, http.StatusBadRequest, "Address: must not consist of spaces.")
	for _, address := range []string{"", "typo@example.com", "bob@example.com"} {
		resend(address).wantText(t, http.StatusConflict, "is still active: remove it first")
	}
	if got := s.countCopies(n.ID); got != 0 {
		t.Errorf("got %d resends, want none", got)
	}
	resend(" ann@example.com ").wantText(t, http.StatusOK, "Resend accepted")
}

func TestSignOut_FromEarlierSession(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	earlier := s.signInWith(t, supportKey).fillForm(t, "/", "", nil)
	current := s.signIn(t)
	copied := &site{current.Handler, maps.Clone(current.cookies)}

	public := (&site{current.Handler, map[string]string{}}).get(t, "/").token()
	current.submit(t, filledForm{earlier.action, url.Values{"token": {public}}}).wantText(t, http.StatusForbidden)
	current.do(t, http.MethodPost, "/pauses", earlier.values).wantText(t, http.StatusForbidden, "The form has expired")
	current.submit(t, earlier).wantText(t, http.StatusOK, "Sign in")
	copied.get(t, "/").wantText(t, http.StatusUnauthorized, "Sign in")
}

func TestSearch_AddressWithDisplayName(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.bounce("statement", "k", "u_1", emailTo("ann@example.com"))
	tab := s.signIn(t)
	for _, text := range []string{"Ann <ann@example.com>", "Lee, Ann <ann@example.com>", "<ann@example.com>"} {
		for _, search := range []string{"/notifications?q=", "/suppressions?address="} {
			if page := tab.get(t, search+url.QueryEscape(text)); page.countRows() != 1 {
				t.Errorf("%s%s: want one row: %s", search, text, page.text("main"))
			}
		}
	}
}
