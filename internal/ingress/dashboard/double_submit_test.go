package dashboard_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// tabs holds one session on each of two nodes. It has no JavaScript.
type tabs [2]*site

func openTabs(t *testing.T, nodes []*shop) tabs {
	t.Helper()
	both := tabs{nodes[0].signIn(t), nodes[1].signIn(t)}
	maps.Copy(both[1].cookies, both[0].cookies)
	return both
}

// submitThrice submits a form to both nodes at once, and then again. It returns the text of each response.
func (both tabs) submitThrice(t *testing.T, form filledForm) []string {
	t.Helper()
	texts := make([]string, 3)
	var clicks sync.WaitGroup
	for i, tab := range both {
		clicks.Go(func() { texts[i] = tab.submit(t, form).text("main") })
	}
	clicks.Wait()
	texts[2] = both[1].submit(t, form).text("main")
	return texts
}

var zeroCount = regexp.MustCompile(`^0 `)

func wantTrueCounts(t *testing.T, texts []string, last string) {
	t.Helper()
	if slices.ContainsFunc(texts, zeroCount.MatchString) || !strings.HasPrefix(texts[2], last) {
		t.Errorf("got %q, want no count of 0, and last %q", texts, last)
	}
}

func (s *shop) countEmailsTo(prefix string) (n int) {
	for _, e := range s.providers.Effects() {
		if e.TookEffect && strings.HasPrefix(e.Address, prefix) {
			n++
		}
	}
	return n
}

func (s *shop) listPauses() []notifier.Pause {
	var list struct{ Pauses []notifier.Pause }
	s.callAPI(s.t, apiKey, http.MethodGet, "/v1/pauses", "", &list)
	return list.Pauses
}

// loseReplies sends three emails of the type news that end as unknown, although none arrives.
func (s *shop) loseReplies(name string) {
	s.t.Helper()
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultCloseAfterDot, Effect: new(false), Times: 3}})
	for i := range 3 {
		key := fmt.Sprint(name, i)
		s.send("news", key, key, emailTo(key+"@example.com"))
	}
}

func TestDoubleSubmit_TwoNodes(t *testing.T) {
	t.Parallel()
	run := func(name string, test func(*testing.T, *shop, tabs)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startShopNodes(t)
			test(t, nodes[0], openTabs(t, nodes))
		})
	}
	// submitGroups applies an action to every group. There are two if the failures span the turn of an hour.
	submitGroups := func(t *testing.T, both tabs, act string) {
		path := both[0].awaitText(t, "/attention", "Review").link("Review")
		for ; path != ""; path = both[0].get(t, "/attention").link("Review") {
			form := both[0].fillForm(t, path, "", url.Values{"act": {act}, "why": {"ticket 4711"}, "force": {"yes"}})
			wantTrueCounts(t, both.submitThrice(t, form), "Already done: an earlier request handled "+form.values.Get("shown")+" ")
		}
	}
	awaitEmails := func(s *shop, prefix string, want int) {
		eventually(s.t, func() bool { return s.countEmailsTo(prefix) == want }, func() string {
			return fmt.Sprintf("%d emails have arrived: %+v", want, s.providers.Effects())
		})
	}
	run("resolve and redrive", func(t *testing.T, s *shop, both tabs) {
		s.loseReplies("lost")
		submitGroups(t, both, "again")
		awaitEmails(s, "lost", 3)
	})
	run("redrive", func(t *testing.T, s *shop, both tabs) {
		s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 Rejected as spam", Times: 3}})
		for _, key := range []string{"spam1", "spam2", "spam3"} {
			s.send("statement", key, key, emailTo(key+"@example.com"))
		}
		submitGroups(t, both, "redrive")
		awaitEmails(s, "spam", 3)
	})
	run("cancel", func(t *testing.T, s *shop, both tabs) {
		for i := range 8 {
			s.enqueue(apiKey, "overdue", fmt.Sprint("overdue", i))
		}
		awaitEmails(s, "overdue", 3)
		path := both[0].awaitText(t, "/pauses", "Review").link("Review")
		page := both[0].awaitText(t, path, "Waiting 5 deliveries")
		form := both[0].fillForm(t, path, findFormName(t, page, "cancel"), nil)
		wantTrueCounts(t, both.submitThrice(t, form), "Already cancelled: on-call had cancelled these deliveries")
	})
	run("pause", func(t *testing.T, s *shop, both tabs) {
		both.submitThrice(t, both[0].fillForm(t, "/pauses", "pause", url.Values{"type": {"news"}, "until": {"1h"}}))
		if got := s.listPauses(); len(got) != 1 {
			t.Errorf("got %+v, want one pause", got)
		}
	})
	run("resend", func(t *testing.T, s *shop, both tabs) {
		n := s.send("statement", "k", "u_1", emailTo("ann@example.com"))
		path, id := "/notifications/"+n.ID.String(), n.Deliveries[0].ID.String()
		open := func(fields url.Values) filledForm { return both[0].fillForm(t, path, "resend "+id, fields) }
		const warning = "This message has been resent, redriven or cancelled in the meantime, so nothing more was sent"
		first, second, corrected := open(nil), open(nil), open(url.Values{"address": {"anna@example.com"}})
		if all := strings.Join(both.submitThrice(t, first), "\n"); strings.Count(all, "Resend accepted") != 1 || strings.Count(all, warning) != 2 {
			t.Errorf("want one resend and two warnings: %s", all)
		}
		both[1].submit(t, corrected).wantText(t, http.StatusConflict, warning)
		warned := both[1].submit(t, second)
		warned.wantText(t, http.StatusConflict, warning, "on-call resent this message")

		// The form below the warning sends another copy, unless somebody has used the API meanwhile.
		again := open(nil)
		if !strings.Contains(warned.Body.String(), `-resend" value="`+again.values.Get("revision")+`"`) {
			t.Error("the form below the warning has an outdated revision")
		}
		both[1].submit(t, again).wantText(t, http.StatusOK, "Resend accepted")
		outdated := open(nil)
		s.callAPI(t, apiKey, http.MethodPost, "/v1/deliveries/"+id+"/resend", `{"key": "ticket-4711"}`, nil)
		both[0].submit(t, outdated).wantText(t, http.StatusConflict, warning)
		awaitEmails(s, "ann", 4)
	})
}

func TestPause_SubmittedTwiceAroundTheTurnOfAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		s := newSite(f.config())
		time.Sleep(time.Minute - 250*time.Millisecond)
		form := s.fillForm(t, "/pauses", "pause", url.Values{"type": {"receipt"}, "until": {"1h"}})
		s.submit(t, form)
		time.Sleep(500 * time.Millisecond)
		s.submit(t, form)
		if len(f.pauses) != 1 || time.Until(f.pauses[0].Until) < time.Hour {
			t.Errorf("got %+v, want one pause of at least an hour", f.pauses)
		}
		form.values.Set("until", "4h")
		if s.submit(t, form); len(f.pauses) != 2 {
			t.Errorf("got %+v, want a second pause for another duration", f.pauses)
		}
	})
}

func TestPause_KeepsPauseWithAnotherNote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		s := newSite(f.config())
		for _, why := range []string{"wrong template", "provider maintenance"} {
			s.submitForm(t, "/pauses", "pause", url.Values{"type": {"receipt"}, "until": {"1h"}, "why": {why}})
			time.Sleep(time.Minute)
		}
		if len(f.pauses) != 2 {
			t.Errorf("got %+v, want both pauses", f.pauses)
		}
	})
}

// abortedClick ends the request's context when the action starts, as a second click does.
type abortedClick struct {
	calls.Backend
	abort func()
}

func (a abortedClick) PrepareResume(ctx context.Context, _ string, _ bool) error {
	a.abort()
	return ctx.Err()
}

func TestForm_ActionOutlivesAbortedRequest(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithCancel(t.Context())
	defer abort()
	f := newFake(t)
	f.pauses = []notifier.Pause{{ID: "pau_1", Type: "receipt", Tenant: "default"}}
	cfg := f.config()
	cfg.Calls.Backend = abortedClick{cfg.Calls.Backend, abort}
	s := newSite(cfg)
	form := s.fillForm(t, "/pauses", "resume pau_1", nil)
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+form.action, strings.NewReader(form.values.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.ServeHTTP(httptest.NewRecorder(), r)
	if ctx.Err() == nil || len(f.pauses) != 0 {
		t.Errorf("got %+v and the request's error %v, want the pause resumed after the abort", f.pauses, ctx.Err())
	}
}

func TestResume_NamesPauseThatStillApplies(t *testing.T) {
	t.Parallel()
	const resumed = "Resumed: type receipt, tenant default. "
	for want, other := range map[string]notifier.Pause{
		"The pause has ended, but another still holds these deliveries: type receipt, all tenants.": {Type: "receipt"},
		resumed + "Another pause still holds any that also match: channel email, all tenants.":      {Channel: notifier.ChannelEmail},
		resumed + "Pauses":        {Type: "price_drop"},
		resumed + "Pauses Paused": {Type: "receipt", Tenant: "acme"},
	} {
		f := newFake(t)
		other.ID = "pau_2"
		f.pauses = []notifier.Pause{{ID: "pau_1", Type: "receipt", Tenant: "default"}, other}
		if got := newSite(f.config()).submitForm(t, "/pauses", "resume pau_1", nil).text("main"); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: got %q, want %q first", other, got, want)
		}
	}
}
