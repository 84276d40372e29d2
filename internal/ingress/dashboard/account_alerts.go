package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/waitreason"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/policy"
)

// accountAlerts returns one alert for each account that has a problem, starting with the one for which most deliveries wait.
func accountAlerts(accounts []accountStatus, queues accountQueues, now time.Time) (all []alert) {
	queueOf := func(a accountStatus) accountQueue { return queues[a.subject().Account] }
	byWaiting := func(a, b accountStatus) int { return cmp.Compare(queueOf(b).total, queueOf(a).total) }
	for _, a := range slices.SortedStableFunc(slices.Values(accounts), byWaiting) {
		var found []alert
		if a.HasOutage {
			found = append(found, outageAlert(a, queueOf(a).describe(), now))
		}
		if a.DeferredRetries != nil {
			found = append(found, deferredRetriesAlert(a, now))
		}
		if len(found) > 0 {
			all = append(all, found[0].withEffects(found[1:]...).about(a.subject()))
		}
	}
	return all
}

// withEffects collapses other alerts below a, which takes the worst severity among them.
func (a alert) withEffects(effects ...alert) alert {
	for _, e := range effects {
		a.severity = min(a.severity, e.severity)
	}
	a.Effects = slices.Concat(effects, a.Effects)
	return a
}

// Victims names the subjects of the alert's Effects, each once.
func (a alert) Victims() string {
	var names []string
	named := map[string]bool{}
	for _, e := range a.Effects {
		if e.waiting > 0 {
			names = append(names, fmt.Sprintf("%s (%s waiting)", e.victim, formatCount(e.waiting)))
		} else if !named[e.victim] {
			names = append(names, e.victim)
		}
		named[e.victim] = true
	}
	return joinNames(names)
}

// nestFailingTypes moves each alert about a failing type below the outage that explains it, if there is one.
func nestFailingTypes(alerts []alert, accounts []accountStatus, policyOf func(typ string) *policy.Policy) []alert {
	findOutage := func(a accountStatus) int {
		subject := a.subject()
		return slices.IndexFunc(alerts, func(o alert) bool { return o.subject == subject && o.severity == outage })
	}
	// The backward order keeps the nested alerts in their order, and the remaining indexes valid.
	for i := len(alerts) - 1; i >= 0; i-- {
		f := alerts[i].failure
		if f == nil {
			continue
		}
		used := accountsUsedBy(f.Key, policyOf(f.Type), accounts)
		// If one of its accounts works, the type may be failing there for another reason.
		isUnrelated := func(a accountStatus) bool { return findOutage(a) < 0 || !mayExplain(a, f) }
		if len(used) == 0 || slices.ContainsFunc(used, isUnrelated) {
			continue
		}
		cause := findOutage(used[0])
		alerts[cause] = alerts[cause].withEffects(alerts[i])
		alerts = slices.Delete(alerts, i, i+1)
	}
	return alerts
}

// outageReasons are the reasons with which deliveries end while their account is down.
var outageReasons = []notifier.Reason{
	notifier.ReasonReplyLost, notifier.ReasonTimeOut, notifier.ReasonProviderError,
	notifier.ReasonUnknownsUsed, notifier.ReasonAttemptsUsed, notifier.ReasonTooLate, notifier.ReasonCapped,
}

// mayExplain reports whether a's outage can have caused the latest deliveries of f to fail.
func mayExplain(a accountStatus, f *failing.Failure) bool {
	if f.Last.Add(time.Minute).Before(a.Since) { // the counts are by the minute
		return false
	}
	if a.State == alarm.AccountPartlyFailing {
		return f.Reason == notifier.ReasonBadCredentials
	}
	return a.State != alarm.AccountRejecting && (waitreason.Failure.Has(f.Reason) || slices.Contains(outageReasons, f.Reason))
}

// accountsUsedBy returns the accounts that a type's policy names on a channel or, if it names none, all of the channel's
// accounts. p may be nil.
func accountsUsedBy(key failing.Key, p *policy.Policy, accounts []accountStatus) []accountStatus {
	var named []string
	if p != nil {
		for _, c := range p.Channels {
			if c.Channel == key.Channel {
				named = append(named, c.Account)
			}
		}
	}
	usesAny := len(named) == 0 || slices.Contains(named, "")
	return slices.DeleteFunc(slices.Clone(accounts), func(a accountStatus) bool {
		return a.Channel != key.Channel || !usesAny && !slices.Contains(named, a.Name)
	})
}

func outageAlert(a accountStatus, waiting string, now time.Time) alert {
	text := describeOutage(a, now)
	if waiting != "" {
		text += ". " + waiting
	}
	if response := shownResponse(a.AccountView); response != "" {
		text += ". Last response: " + response
	}
	if advice := adviseIfIdle(a, now); advice != "" {
		text = strings.TrimSuffix(text, ".") + ". " + advice
	}
	return newAlert(accountSeverity(a), text, "View account", accountPath(a))
}

// idleAfter is how long an account with a problem must go without a request before its alert reports that. It exceeds the
// default interval between the probes of a circuit breaker.
const idleAfter = 20 * time.Second

// adviseIfIdle explains that an account's alert may be out of date, because only a message can show a recovery. It returns
// "" if messages are being tried, or if a new one would not be tried at once or would prove nothing.
func adviseIfIdle(a accountStatus, now time.Time) string {
	holdsMessages := a.Paused || a.FailedOverTo != "" || a.Until.After(now)
	failsInPart := a.FailingReceivers > 0 || a.State == alarm.AccountPartlyFailing || a.PartialOutage
	if holdsMessages || failsInPart || a.TriedAt.IsZero() || now.Sub(a.TriedAt) < idleAfter {
		return ""
	}
	messages := "a message"
	if a.State == alarm.AccountRejecting {
		messages = "a few messages"
	}
	return fmt.Sprintf("This node's last attempt began %s ago, and nothing has been tried since. If the problem is fixed, send %s through this account to clear this alert",
		formatRoundedDuration(now.Sub(a.TriedAt)), messages)
}

// shownResponse returns the account's last response, or "" if nothing remains of it after redaction.
func shownResponse(a alarm.AccountView) string {
	if a.LastResponse == phrase.NoStatusCode {
		return ""
	}
	return a.LastResponse
}

func accountSeverity(a accountStatus) severity {
	switch {
	case a.FailedOverTo != "" && a.State != alarm.AccountRejecting:
		return advisory
	case a.Why == notifier.ReasonThrottled, a.FailingReceivers > 0:
		return delaying
	}
	return outage
}

func describeOutage(a accountStatus, now time.Time) string {
	switch {
	case a.State == alarm.AccountRejecting:
		return accountID(a) + ": the provider rejects nearly all messages"
	case a.PartialOutage:
		return accountID(a) + ": many requests to the provider fail"
	case a.FailingReceivers == 1:
		return accountID(a) + ": a receiver is failing"
	case a.FailingReceivers > 1:
		return accountID(a) + ": several receivers are failing"
	}
	text := accountID(a) + " stopped sending"
	if a.State == alarm.AccountPartlyFailing {
		text += " some of its deliveries"
	}
	if !a.Since.IsZero() {
		text += " " + formatRoundedDuration(now.Sub(a.Since)) + " ago"
	}
	text += ": " + accountProblem(a)
	if a.FailedOverTo != "" {
		text += "; its deliveries are sent through " + a.FailedOverTo
	}
	return text
}

func deferredRetriesAlert(a accountStatus, now time.Time) alert {
	text := fmt.Sprintf("%s.%s: retries have been waiting for %s, because requests failed. They continue when the provider works reliably again",
		a.Channel, a.Name, formatRoundedDuration(now.Sub(a.DeferredRetries.Since)))
	reason := notifier.ReasonRetryBudget
	if a.HoldsRetries {
		reason = notifier.ReasonRetryHeld
	}
	waiting := link(searchPath, "channel", string(a.Channel), "state", string(notifier.StatePending), "reason", string(reason), "within", "7d")
	retries := newAlert(delaying, text, "View deliveries", waiting)
	retries.victim = "retries"
	return retries
}

// accountProblem explains why an account is not working.
func accountProblem(a accountStatus) string {
	if a.State == alarm.AccountPartlyFailing {
		return "the provider refuses them until the account's credentials or settings are fixed"
	}
	if a.Why == notifier.ReasonNone {
		return "its requests are failing"
	}
	return explainAccount(a.AccountView).meaning
}
