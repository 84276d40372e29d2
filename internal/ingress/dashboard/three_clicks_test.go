package dashboard_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// maxClicks is the most clicks allowed from the overview to a delivery's explanation.
const maxClicks = 3

// reasonRow is a test case: how to produce a reason on a real service, and the advice that the page must show.
type reasonRow struct {
	reason notifier.Reason
	advice string
	cause  func(*testing.T, *reasonEnv, *reasonRow)
	// fault is injected at the provider.
	fault simulate.Fault
	// order, account and policy configure the case's message type, which is named after the reason, as is the
	// recipient. order defaults to claim_first, and account to "out".
	order   notifier.Order
	account string
	policy  string
}

const (
	oneEffect = "The message may have arrived once; "
	noEffect  = "Nothing has reached the recipient; "
	notSent   = "This attempt sent nothing; "
	checkLog  = "ask the receiver's owner to search their log for the webhook-id, then resolve the delivery."
	automatic = "sending continues automatically."
	noAction  = "no action is needed."
	retried   = "it is retried automatically, and new messages are not affected."
)

// lateSMS selects an account whose connections can be held, and its permits with them.
const lateSMS = "channels: [{channel: sms, template: note, account: late}]"

const quickRetries = "retry: {initial: 10ms, max: 10ms}\n"

func smsThrough(account string) string {
	return "channels: [{channel: sms, template: note, account: " + account + "}]"
}

var reasonRows = []reasonRow{
	// Reasons of pending deliveries.
	{reason: notifier.ReasonDue, account: "slow", cause: sendSecondNotification,
		advice: noEffect + "if this persists, check that a node is running and that the account's limits are high enough."},
	{reason: notifier.ReasonScheduled, cause: scheduleForTomorrow, advice: noEffect + automatic},
	{reason: notifier.ReasonBackoff, cause: sendAndWaitForReason, order: notifier.OrderSendFirst, fault: simulate.Fault{Kind: simulate.FaultDropReply},
		advice: oneEffect + "if the attempts keep failing, send the error to the receiver's owner."},
	{reason: notifier.ReasonLiveCheck, cause: sendSecondSMS, policy: smsThrough("down"),
		advice: noEffect + "it is sent automatically if the provider recovers before it expires."},
	{reason: notifier.ReasonRetryHeld, cause: sendSMS, order: notifier.OrderSendFirst, policy: "retry: {initial: 10ms, max: 1h}\n" + smsThrough("failing"),
		advice: "is sent within about 20 minutes of the recovery."},
	{reason: notifier.ReasonRetryBudget, cause: sendManySMS, order: notifier.OrderSendFirst, policy: quickRetries + smsThrough("overloaded"),
		advice: retried},
	{reason: notifier.ReasonRetryCounter, cause: sendAndWaitForReason, order: notifier.OrderSendFirst, account: "capped", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		policy: quickRetries + "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h}]", advice: retried},
	{reason: notifier.ReasonLedgerError, cause: storeUnknownFormat, policy: smsThrough("failing"),
		advice: noEffect + "if this persists, check the node's log and the database."},
	{reason: notifier.ReasonClaimHeld, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, RetryAfter: "1"}, cause: sendAgainstHeldClaim,
		advice: noEffect + automatic},
	{reason: notifier.ReasonThrottled, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, RetryAfter: "3600"},
		advice: noEffect + "if this happens often, lower the account's max_per_second."},
	{reason: notifier.ReasonBreaker, account: "broken", fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusInternalServerError}, cause: sendSecondNotification,
		advice: noEffect + "sending continues automatically when the receiver recovers."},
	{reason: notifier.ReasonBadCredentials, cause: sendSMS, policy: "channels: [{channel: sms, template: note, account: main}]",
		fault:  simulate.Fault{Channel: "sms", Kind: simulate.FaultStatus, Status: http.StatusUnauthorized},
		advice: noEffect + "fix the account's key, password or sender."},
	{reason: notifier.ReasonCap, policy: "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h, then: defer}]", cause: sendSecondNotification, advice: noEffect + automatic},
	{reason: notifier.ReasonPaused, cause: sendWhilePaused, advice: noEffect + "an operator can resume it on the Pauses page."},
	{reason: notifier.ReasonRedisDown, cause: sendWithoutRedis, advice: noEffect + "restore Redis."},
	{reason: notifier.ReasonQuietHours, policy: quietHoursNow(), cause: sendAndWaitForReason, advice: noEffect + automatic},
	{reason: notifier.ReasonEntityBusy, account: "pair", cause: sendWhileOlderVersionInFlight, advice: noEffect + automatic},
	{reason: notifier.ReasonNextChannel, cause: sendBehindPausedStep, advice: noEffect + automatic,
		policy: "channels: [{channel: webhook, template: note, account: out, give_up_after: 1h}, {channel: sms, template: note, account: main}]\nroute: first"},
	{reason: notifier.ReasonPossibleRename, cause: sendAfterPossibleRename, advice: noEffect + "set renamed_from in the type's policy, to [] if it replaces nothing."},

	// Unknown outcomes.
	{reason: notifier.ReasonReplyLost, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultDropReply}, advice: oneEffect + checkLog},
	{reason: notifier.ReasonTimeOut, cause: sendAndWaitForReason, policy: "channels: [{channel: webhook, template: note, account: out, send_timeout: 1s}]", fault: simulate.Fault{Kind: simulate.FaultHang}, advice: oneEffect + checkLog},
	{reason: notifier.ReasonProviderError, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusBadGateway}, advice: oneEffect + checkLog},
	{reason: notifier.ReasonWorkerLost, policy: lateSMS, cause: waitForReasonFromEarlierProcess,
		advice: oneEffect + "search the provider's log for the address at the time of the attempt, then resolve the delivery."},
	{reason: notifier.ReasonUnknownsUsed, cause: sendAndWaitForReason, order: notifier.OrderSendFirst, policy: "retry: {initial: 1h, max_unknown: 1}", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		advice: oneEffect + "send the error and the webhook-id to the receiver's owner, then redrive or resolve the delivery."},

	// Other outcomes.
	{reason: notifier.ReasonRefused, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusForbidden},
		advice: noEffect + "check the URL and the signing secret with the receiver's owner, then redrive."},
	{reason: notifier.ReasonInvalidAddress, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultDeadToken}, advice: noEffect + "remove the address from your application."},
	{reason: notifier.ReasonForbiddenAddress, cause: sendAndWaitForReason, account: "strict", advice: noEffect + "if this is intended, set allow_private on the account."},
	{reason: notifier.ReasonBadContent, cause: sendAndWaitForReason, fault: simulate.Fault{Kind: simulate.FaultStatus, Status: http.StatusRequestEntityTooLarge},
		advice: noEffect + "fix the template and send a new notification."},
	{reason: notifier.ReasonCapped, policy: "caps: [{name: hourly, per: [recipient], limit: 1, window: 1h, then: suppress}]", cause: sendSecondNotification,
		advice: noEffect + "if the message was wanted, redrive it once the cap has room."},
	{reason: notifier.ReasonSuppression, cause: sendAfterSuppression, advice: noEffect + "if the cause is gone, remove the block, then redrive."},
	{reason: notifier.ReasonTooLate, policy: "expires_after: 1s", cause: sendWhilePaused,
		advice: noEffect + "check for a failing receiver, pauses and low account limits, then redrive if the message is still wanted."},
	{reason: notifier.ReasonAttemptsUsed, cause: sendAndWaitForReason, order: notifier.OrderSendFirst, policy: "retry: {initial: 1h, max_attempts: 1, max_unknown: 2}", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		advice: oneEffect + "check the last error, and redrive when the receiver works again."},
	{reason: notifier.ReasonCaller, cause: cancelWithKey(appKey), advice: noEffect + sendAnew},
	{reason: notifier.ReasonOperator, cause: cancelWithKey(apiKey), advice: noEffect + sendAnew},
	{reason: notifier.ReasonStale, cause: sendAfterNewerVersion, advice: noEffect + noAction},
	{reason: notifier.ReasonGaveUp, cause: confirmOriginalDuringRedrive, order: notifier.OrderSendFirst, policy: "unknown: stop", fault: simulate.Fault{Kind: simulate.FaultDropReply},
		advice: "This delivery has not arrived; " + noAction},
	{reason: notifier.ReasonNotAllowed, cause: sendToUnlistedHost, advice: noEffect + noAction},
	{reason: notifier.ReasonForgotten, cause: eraseScheduled, advice: noEffect + noAction},

	// Reasons that only attempts have.
	{reason: notifier.ReasonUnreachable, cause: sendToUntrustedServer, account: "direct",
		advice: notSent + "ask the receiver's owner to check its TLS certificate: the expiry, host name and chain."},
	{reason: notifier.ReasonGate, account: "late", cause: pauseDuringHandshake, advice: notSent + automatic},
	{reason: notifier.ReasonLeaseLapsed, policy: lateSMS, cause: waitForReasonFromEarlierProcess, advice: notSent + "check the node's log, memory and host."},
	{reason: notifier.ReasonDrain, policy: lateSMS, cause: waitForReasonFromEarlierProcess, advice: notSent + automatic},
	{reason: notifier.ReasonLedgerRewound, cause: waitForReasonFromEarlierProcess, advice: "This attempt may be a duplicate; check the receiver's log for messages sent since the backup."},
}

// Given a recipient and a day, the explanation of any reason is three clicks away.
func TestThreeClicks(t *testing.T) {
	t.Parallel()
	s := newReasonEnv(t)
	for i, r := range slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons(), notifier.AllAttemptReasons()) {
		at := slices.IndexFunc(reasonRows, func(row reasonRow) bool { return row.reason == r })
		if at < 0 {
			t.Errorf("%s has no row", r)
			continue
		}
		row := &reasonRows[at]
		t.Run(string(r), func(t *testing.T) {
			if i%3 != 0 {
				testkit.RequireThorough(t)
			}
			t.Parallel()
			row.cause(t, s, row)
			s.checkFindable(t, row)
		})
	}
}

// checkFindable checks that a search finds the case's notification and that its page shows the expected advice.
func (s *reasonEnv) checkFindable(t *testing.T, row *reasonRow) {
	t.Helper()
	sent := s.latestNotification(row)
	want, query := row.advice, map[string]string{"q": string(row.reason), "day": sent.day}
	if row.reason == notifier.ReasonForgotten { // the recipient is erased
		query["q"], query["reason"] = "", string(row.reason)
	}
	if got := findAdvice(sent.openViaSearch(t, query), row.reason); !strings.HasSuffix(got, want) {
		t.Errorf("got the sentence %q\nwant %q", got, want)
	}
	if !slices.Contains(notifier.AllAttemptReasons(), row.reason) {
		query["reason"] = string(row.reason)
		sent.openViaSearch(t, query)
	}
}

// openViaSearch navigates from the overview to the notification through the search form.
func (n *tracked) openViaSearch(t *testing.T, query map[string]string) response {
	t.Helper()
	p := n.by.signIn(t)
	at, clicks := p.get(t, "/"), 0
	click := func(to string) {
		if clicks++; to == "" || clicks > maxClicks {
			t.Fatalf("%d clicks do not lead to what was sent to %v: %s", maxClicks, query, at.text("main"))
		}
		at = p.get(t, to)
	}
	click(findLink(at, func(a *html.Node) bool { return textOf(a) == "Notifications" }))
	click(searchURL(t, at, query))
	for {
		to := findLink(at, func(a *html.Node) bool { return attr(a, "href") == "/notifications/"+n.id })
		if to != "" {
			click(to)
			return at
		}
		click(findLink(at, func(a *html.Node) bool { return textOf(a) == "Older" }))
	}
}

func findLink(a response, match func(*html.Node) bool) string {
	if links := a.findElements("a"); slices.ContainsFunc(links, match) {
		return attr(links[slices.IndexFunc(links, match)], "href")
	}
	return ""
}

// searchURL returns the URL that a page's search form submits.
func searchURL(t *testing.T, a response, fields map[string]string) string {
	t.Helper()
	q := url.Values{}
	for name, value := range fields {
		typed := slices.ContainsFunc(a.findElements("input"), func(n *html.Node) bool { return attr(n, "name") == name })
		if !typed && !slices.Contains(selectOptions(a, name), value) {
			t.Fatalf("cannot filter by %s %s", name, value)
		}
		q.Set(name, value)
	}
	for _, form := range a.findElements("form") {
		if attr(form, "role") == "search" {
			return attr(form, "action") + "?" + q.Encode()
		}
	}
	t.Fatalf("there is no form to search with: %s", a.text("main"))
	return ""
}

func selectOptions(a response, field string) (texts []string) {
	for _, list := range a.findElements("select") {
		if attr(list, "name") == field {
			for _, option := range findDescendants(list, "option") {
				texts = append(texts, textOf(option))
			}
		}
	}
	return texts
}

// findAdvice returns a page's advice for a reason.
func findAdvice(a response, r notifier.Reason) string {
	for _, kind := range []string{"p", "small"} {
		for _, n := range a.findElements(kind) {
			if got := textOf(n); attr(n, "title") == string(r) && strings.Contains(got, ";") {
				return got
			}
		}
	}
	return ""
}

// sendAnew is the next step after a cancellation.
const sendAnew = "no action is needed, but your application must send a new notification if the message is still wanted."
