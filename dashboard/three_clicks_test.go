package dashboard_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// mostClicks is how far a person goes from the first page to what there is to do.
const mostClicks = 3

// reasonRow is a reason: what brings it about on a real service, and the sentence that a
// person has to find who knows the recipient and the day.
type reasonRow struct {
	reason notifier.Reason
	// says is the whole sentence.
	says string
	// bring brings it about.
	bring func(*testing.T, *stage, *reasonRow)
	// fault is what goes wrong at the provider.
	fault simulate.Fault
	// order, account and policy make the type: claim_first and the account out where they
	// are empty, and lines that go before those of every type. Each row has a type and a
	// recipient that are named after the reason.
	order   notifier.Order
	account string
	policy  string
}

const (
	mayHaveCome = "it may have arrived once; "
	nothingCame = "nothing has reached the person; "
	lookInLog   = "look for it in the provider's own log, then say below whether it arrived."
	byItself    = "nothing is to be done, it goes on by itself."
)

var reasonRows = []reasonRow{
	// Waiting.
	{reason: notifier.ReasonDue, account: "slow", bring: secondOfTwo,
		says: nothingCame + "if it stays so, look whether a node runs, and whether the account's limits are too low."},
	{reason: notifier.ReasonScheduled, bring: forTomorrow, says: nothingCame + byItself},
	{reason: notifier.ReasonBackoff, bring: one, order: notifier.OrderSendFirst, fault: simulate.Fault{Kind: simulate.FaultDropReply},
		says: mayHaveCome + "the last attempt below says what went wrong, and it is tried again by itself."},
	{reason: notifier.ReasonThrottled, bring: one, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, RetryAfter: "3600"},
		says: nothingCame + "nothing is to be done, but if it comes often, lower the account's max_per_second."},
	{reason: notifier.ReasonBreaker, account: "broken", fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusInternalServerError}, bring: secondOfTwo,
		says: nothingCame + "read the last attempt, check your own network, then look at the provider's status page."},
	{reason: notifier.ReasonBadCredentials, bring: byText, policy: "channels: [{channel: sms, template: note}]",
		fault: simulate.Fault{Channel: "sms", Kind: simulate.FaultStatus, Status: http.StatusUnauthorized},
		says:  nothingCame + "correct the account's key, password or sender, and restart the nodes."},
	{reason: notifier.ReasonCap, policy: "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h, then: defer}]", bring: secondOfTwo, says: nothingCame + byItself},
	{reason: notifier.ReasonPaused, bring: whilePaused, says: nothingCame + "see under Stopped who paused it and why, and resume it there."},
	{reason: notifier.ReasonRedisDown, bring: withoutRedis, says: nothingCame + "bring Redis back."},
	{reason: notifier.ReasonQuietHours, policy: quietNow(), bring: one, says: nothingCame + byItself},
	{reason: notifier.ReasonEntityBusy, account: "pair", bring: whileOlderVersionInFlight, says: nothingCame + byItself},
	{reason: notifier.ReasonNextChannel, bring: behindPausedStep, says: nothingCame + byItself,
		policy: "channels: [{channel: webhook, template: note, account: out, give_up_after: 1h}, {channel: sms, template: note}]\nroute: first"},

	// Ended, and it may have arrived.
	{reason: notifier.ReasonReplyLost, bring: one, fault: simulate.Fault{Kind: simulate.FaultDropReply}, says: mayHaveCome + lookInLog},
	{reason: notifier.ReasonTimeOut, bring: one, policy: "channels: [{channel: webhook, template: note, account: out, send_timeout: 1s}]", fault: simulate.Fault{Kind: simulate.FaultHang}, says: mayHaveCome + lookInLog},
	{reason: notifier.ReasonProviderError, bring: one, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusBadGateway}, says: mayHaveCome + lookInLog},
	{reason: notifier.ReasonWorkerLost, account: "late", bring: byEarlierProcess, says: mayHaveCome + lookInLog},
	{reason: notifier.ReasonUnknownsUsed, bring: one, order: notifier.OrderSendFirst, policy: "retry: {initial: 1h, max_unknown: 1}", fault: simulate.Fault{Kind: simulate.FaultDropReply}, says: mayHaveCome + lookInLog},

	// Ended otherwise.
	{reason: notifier.ReasonRefused, bring: one, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusForbidden},
		says: nothingCame + "read its words below: if it refuses many, the account or the template is at fault."},
	{reason: notifier.ReasonInvalidAddress, bring: one, fault: simulate.Fault{Kind: simulate.FaultDeadToken}, says: nothingCame + "have the application drop this address."},
	{reason: notifier.ReasonForbiddenAddress, bring: one, account: "strict", says: nothingCame + "if that is meant, set allow_private on the account."},
	{reason: notifier.ReasonBadContent, bring: one, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusRequestEntityTooLarge},
		says: nothingCame + "correct the template, and have the application send a new one."},
	{reason: notifier.ReasonCapped, policy: "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h, then: suppress}]", bring: secondOfTwo,
		says: nothingCame + "nothing is to be done."},
	{reason: notifier.ReasonSuppression, bring: afterSuppression, says: nothingCame + "notifier suppressions, with -recipient or -address, says who asked for that."},
	{reason: notifier.ReasonTooLate, policy: "expires_after: 1s", bring: whilePaused,
		says: nothingCame + "find out what it waited for: a pause, a provider, Redis, or too low limits."},
	{reason: notifier.ReasonAttemptsUsed, bring: one, order: notifier.OrderSendFirst, policy: "retry: {initial: 1h, max_attempts: 1, max_unknown: 2}", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		says: mayHaveCome + "find out what went wrong in the attempts below, then send it again."},
	{reason: notifier.ReasonCaller, bring: cancelledWith(appKey), says: nothingCame + "nothing is to be done."},
	{reason: notifier.ReasonOperator, bring: cancelledWith(apiKey), says: nothingCame + "nothing is to be done."},
	{reason: notifier.ReasonStale, bring: afterNewerVersion, says: nothingCame + "nothing is to be done."},
	{reason: notifier.ReasonGaveUp, bring: confirmOriginalDuringRedrive, order: notifier.OrderSendFirst, policy: "unknown: stop", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		says: nothingCame + "nothing is to be done."},
	{reason: notifier.ReasonNotAllowed, says: nothingCame + "nothing is to be done.", bring: func(t *testing.T, s *stage, r *reasonRow) {
		s.send(t, s.running, r, order{url: strings.Replace(s.providers.HTTPURL(), "127.0.0.1", "localhost", 1)}).given(t, r)
	}},
	{reason: notifier.ReasonForgotten, bring: forgotten, says: nothingCame + "nothing is to be done."},

	// Of attempts alone.
	{reason: notifier.ReasonUnreachable, bring: toStranger, account: "direct", says: nothingCame + "if it stays so, check your own network and DNS."},
	{reason: notifier.ReasonGate, account: "late", bring: pausedInTheCall, says: nothingCame + byItself},
	{reason: notifier.ReasonLeaseLapsed, account: "late", bring: byEarlierProcess, says: nothingCame + "look why: the log, memory, the machine."},
	{reason: notifier.ReasonDrain, account: "late", bring: byEarlierProcess, says: nothingCame + byItself},
	{reason: notifier.ReasonClaimHeld, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, RetryAfter: "1"}, bring: besideClaim,
		says: nothingCame + byItself},
	{reason: notifier.ReasonLedgerRewound, bring: byEarlierProcess, says: mayHaveCome + "find out from the provider's log what was sent since the backup."},
}

// Whoever knows a recipient and a day is three clicks away from a sentence that names the
// reason, how often the message may have arrived, and what to do: for every reason there
// is, each brought about by a real service.
func TestThreeClicks(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	for _, r := range slices.Concat(notifier.WaitReasons[:], notifier.EndReasons[:], notifier.AttemptReasons[:]) {
		at := slices.IndexFunc(reasonRows, func(row reasonRow) bool { return row.reason == r })
		if at < 0 {
			t.Errorf("%s has no row", r)
			continue
		}
		row := &reasonRows[at]
		t.Run(string(r), func(t *testing.T) {
			t.Parallel()
			row.bring(t, s, row)
			s.finds(t, row)
		})
	}
}

// forgotten erases a scheduled notification.
func forgotten(t *testing.T, s *stage, r *reasonRow) {
	n := s.send(t, s.running, r, order{more: `, "send_at": "` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`})
	s.ask(t, apiKey, http.MethodPost, "/v1/erasures", `{"recipient": "forgotten"}`, &struct{}{})
	n.given(t, r)
}

// finds goes the way of a person. A reason of deliveries can be looked for as well.
func (s *stage) finds(t *testing.T, row *reasonRow) {
	t.Helper()
	sent := s.sentFor(row)
	want, asked := string(row.reason)+": "+row.says, map[string]string{"q": string(row.reason), "day": sent.day}
	if row.reason == notifier.ReasonForgotten { // the recipient is erased
		asked["q"], asked["reason"] = "", string(row.reason)
	}
	if got := sentenceOn(sent.open(t, asked), row.reason); got != want {
		t.Errorf("got the sentence %q\nwant %q", got, want)
	}
	if !slices.Contains(notifier.AttemptReasons[:], row.reason) {
		asked["reason"] = string(row.reason)
		sent.open(t, asked)
	}
}

// open clicks from the first page to Find, then on the button of the form with what is
// asked, and then on the notification, or on Older until that is listed.
func (n *sent) open(t *testing.T, asked map[string]string) answer {
	t.Helper()
	p := n.by.person(t)
	at, clicks := p.get(t, "/"), 0
	click := func(to string) {
		if clicks++; to == "" || clicks > mostClicks {
			t.Fatalf("%d clicks do not lead to what was sent to %v: %s", mostClicks, asked, at.text("main"))
		}
		at = p.get(t, to)
	}
	click(linkOn(at, func(a *html.Node) bool { return textOf(a) == "Find" }))
	click(filled(t, at, asked))
	for {
		to := linkOn(at, func(a *html.Node) bool { return attr(a, "href") == "/notifications/"+n.id })
		if to != "" {
			click(to)
			return at
		}
		click(linkOn(at, func(a *html.Node) bool { return textOf(a) == "Older" }))
	}
}

// linkOn is where the first such link of a page leads; empty: there is none.
func linkOn(a answer, such func(*html.Node) bool) string {
	if links := a.all("a"); slices.ContainsFunc(links, such) {
		return attr(links[slices.IndexFunc(links, such)], "href")
	}
	return ""
}

// filled is where the search form of a page leads with these fields.
func filled(t *testing.T, a answer, fields map[string]string) string {
	t.Helper()
	q := url.Values{}
	for name, value := range fields {
		typed := slices.ContainsFunc(a.all("input"), func(n *html.Node) bool { return attr(n, "name") == name })
		if !typed && !slices.Contains(choices(a, name), value) {
			t.Fatalf("one cannot look for %s %s", name, value)
		}
		q.Set(name, value)
	}
	for _, form := range a.all("form") {
		if attr(form, "role") == "search" {
			return attr(form, "action") + "?" + q.Encode()
		}
	}
	t.Fatalf("there is no form to search with: %s", a.text("main"))
	return ""
}

// choices are what can be chosen in a field of a page.
func choices(a answer, field string) (texts []string) {
	for _, list := range a.all("select") {
		if attr(list, "name") == field {
			for _, option := range all(list, "option") {
				texts = append(texts, textOf(option))
			}
		}
	}
	return texts
}

// sentenceOn is what a page says of a reason, in an element of its own.
func sentenceOn(a answer, r notifier.Reason) string {
	for _, kind := range []string{"p", "small"} {
		for _, n := range a.all(kind) {
			if said := textOf(n); strings.HasPrefix(said, string(r)+": ") && strings.Contains(said, ";") {
				return said
			}
		}
	}
	return ""
}
