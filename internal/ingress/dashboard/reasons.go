package dashboard

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/provider/smtpreply"
	"github.com/notifier/notifier/internal/text/phrase"
)

// explanation holds a reason's meaning and the operator's next step, each as a lowercase clause.
type explanation struct{ meaning, nextStep string }

const (
	noAction  = "no action is needed"
	automatic = "sending continues automatically"
	checkLog  = "search the provider's log for the address at the time of the attempt, then resolve the delivery"

	awaitProvider = "sending continues automatically when it recovers. If this persists, check the last error, your network and the provider's status page"

	checkLogSinceBackup = "check the provider's log for messages sent since the backup"

	noPushLog       = "a push cannot be looked up at its provider"
	acceptPushLoss  = noPushLog + ". To accept a possible loss, resolve it as not sent"
	decideAboutPush = acceptPushLoss + ". To send it again and risk a second alert, also redrive it"

	checkReceiverLog = "ask the receiver's owner to search their log for the webhook-id, then resolve the delivery"
	checkCertificate = "ask the receiver's owner to check its TLS certificate: the expiry, host name and chain"

	requestNewSignIn = "an expired sign-in code or link probably no longer works, so have the recipient request a new one"
	respectOptOut    = "the recipient opted out, so remove the block only at their request"
	avoidDuplicate   = "another step of the route was sent, so a redrive would be a duplicate"

	checkAccount = "keep the address, and check the account: its environment, topic or project for push, or allow_private for a private URL; then redrive"
)

const awaitRelease = "it is sent when the provider works again, or shortly before it expires. " +
	"If all requests failed and the provider has recovered, send any message through this account to release it. " +
	"If only some requests fail, it can wait for hours, and is sent within about 20 minutes of the recovery"

// reasons explains every reason, for the dashboard and for docs/reference/reasons.md.
var reasons = map[notifier.Reason]explanation{
	// Reasons of pending deliveries.
	notifier.ReasonDue:            {"waiting for a free slot", "if this persists, check that a node is running and that the account's limits are high enough"},
	notifier.ReasonScheduled:      {"scheduled for later", automatic},
	notifier.ReasonBackoff:        {"backing off after a failed attempt", "see the last attempt for the error"},
	notifier.ReasonLiveCheck:      {"waiting for the provider to pass a live check", "it is sent automatically if the provider recovers before it expires"},
	notifier.ReasonRetryHeld:      {"this retry is held while the provider fails", awaitRelease},
	notifier.ReasonRetryBudget:    {"many requests fail, so the account's retry_budget limits retries", "it is retried automatically, and new messages are not affected"},
	notifier.ReasonRetryCounter:   {"its frequency cap allows no more retries for now", "it is retried automatically, and new messages are not affected"},
	notifier.ReasonLedgerError:    {"the node could not read the delivery's data from the ledger", "if this persists, check the node's log and the database"},
	notifier.ReasonClaimHeld:      {"another attempt holds the claim", automatic},
	notifier.ReasonThrottled:      {"the provider is rate limiting requests", "if this happens often, lower the account's max_per_second"},
	notifier.ReasonBreaker:        {"the provider is unavailable", awaitProvider},
	notifier.ReasonBadCredentials: {"the provider rejects the account's credentials", "fix the account's key, password or sender"},
	notifier.ReasonCap:            {"a frequency cap is reached", automatic},
	notifier.ReasonQuietHours:     {"the recipient's quiet hours are in effect", automatic},
	notifier.ReasonPaused:         {"sending is paused", "an operator can resume it on the Pauses page"},
	notifier.ReasonRedisDown:      {"Redis is unavailable", "restore Redis"},
	notifier.ReasonEntityBusy:     {"an older version of the same entity is in flight", automatic},
	notifier.ReasonNextChannel:    {"an earlier step of the route is tried first", automatic},
	notifier.ReasonPossibleRename: {"the recipient suppressed a removed type that this one may replace", "set renamed_from in the type's policy, to [] if it replaces nothing"},
	// Unknown outcomes.
	notifier.ReasonReplyLost:     {"the connection closed before the response arrived", checkLog},
	notifier.ReasonTimeOut:       {"the request timed out", checkLog},
	notifier.ReasonProviderError: {"the provider returned an ambiguous error", checkLog},
	notifier.ReasonWorkerLost:    {"a notifier node crashed or stalled during the attempt", checkLog},
	notifier.ReasonUnknownsUsed:  {"no retry is left after attempts with an unknown outcome", checkLog},
	// Other outcomes.
	notifier.ReasonInvalidAddress:   {"the address is invalid", "remove the address from your application"},
	notifier.ReasonForbiddenAddress: {"this account cannot send to the address", checkAccount},
	notifier.ReasonBadContent:       {"the content is too large or invalid for this channel", "fix the template and send a new notification"},
	notifier.ReasonRefused:          {"the provider rejected the message", "read the provider's response, and check the account and template if many are rejected"},
	notifier.ReasonCapped:           {"a frequency cap is reached", "if the message was wanted, redrive it once the cap has room"},
	notifier.ReasonStale:            {"a newer or equal version of the same entity was accepted, which may be a cancellation", noAction},
	notifier.ReasonSuppression:      {"the address or recipient is suppressed", "if the cause is gone, remove the block, then redrive"},
	notifier.ReasonGaveUp:           {"the original delivery arrived, so this redrive was not needed", noAction},
	notifier.ReasonNotAllowed:       {"the address is not on the allowlist", noAction},
	notifier.ReasonTooLate:          {"the notification expired", "check for pauses, outages and low account limits, then redrive if the message is still wanted"},
	notifier.ReasonAttemptsUsed:     {"the retry limit is reached", "fix the cause of the failed attempts, then redrive"},
	notifier.ReasonCaller:           {"cancelled by the application", noAction},
	notifier.ReasonOperator:         {"cancelled by an operator", noAction},
	notifier.ReasonForgotten:        {"the recipient's data was erased", noAction},
	// Reasons that only attempts have.
	notifier.ReasonUnreachable:   {"the connection could not be established", "if this persists, check your network and DNS"},
	notifier.ReasonGate:          {"stopped just before the request was written", automatic},
	notifier.ReasonLeaseLapsed:   {"a notifier node crashed or stalled while it held the lease", "check the node's log, memory and host"},
	notifier.ReasonDrain:         {"the node was shutting down", automatic},
	notifier.ReasonLedgerRewound: {"the restored ledger may be missing an attempt", checkLogSinceBackup},
}

// reasonNotes completes a reason's meaning in the manual, which has no delivery from which to select a special case.
var reasonNotes = map[notifier.Reason]string{
	notifier.ReasonLiveCheck:      "A live check is a request without a message.",
	notifier.ReasonThrottled:      "Every temporary SMTP error has this reason too.",
	notifier.ReasonBreaker:        "For webhooks and Web Push, only one host or URL may be failing.",
	notifier.ReasonReplyLost:      "A delivery also ends this way if its keyed resend failed.",
	notifier.ReasonInvalidAddress: `If the cause is "stop", the number is valid and its owner opted out, so keep it.`,
	notifier.ReasonRefused:        "If a proxy rejected it, the message may still have arrived.",
	notifier.ReasonGaveUp:         "A hop that its route skipped or abandoned has this reason too, so check the other deliveries.",
	notifier.ReasonLeaseLapsed:    `A "send_first" message may have arrived.`,
	notifier.ReasonLedgerRewound:  `With the outcome "sent", the message may be a duplicate. With "unknown", resolve the delivery.`,
}

// DescribeReason returns a reason's meaning and the operator's next step, as sentences for the manual.
func DescribeReason(r notifier.Reason) (meaning, nextStep string) {
	e := reasons[r]
	return strings.TrimSpace(formatSentence(e.meaning) + " " + reasonNotes[r]), formatSentence(e.nextStep)
}

// webhookReasons overrides reasons for webhooks. They have no provider, and their receiver usually belongs to someone
// else. An empty field keeps the general text.
var webhookReasons = map[notifier.Reason]explanation{
	notifier.ReasonBackoff:          {nextStep: "if the attempts keep failing, send the error to the receiver's owner"},
	notifier.ReasonThrottled:        {meaning: "the receiver is rate limiting requests"},
	notifier.ReasonBreaker:          {"recent requests to this URL or its host failed", "sending continues automatically when the receiver recovers"},
	notifier.ReasonBadCredentials:   {"a signing secret is missing, or the receiver requires a client certificate", "check the last error and the account's secrets"},
	notifier.ReasonReplyLost:        {nextStep: checkReceiverLog},
	notifier.ReasonTimeOut:          {nextStep: checkReceiverLog},
	notifier.ReasonProviderError:    {"the receiver returned an error, but may have processed the request", checkReceiverLog},
	notifier.ReasonWorkerLost:       {nextStep: checkReceiverLog},
	notifier.ReasonUnknownsUsed:     {nextStep: "send the error and the webhook-id to the receiver's owner, then redrive or resolve the delivery"},
	notifier.ReasonForbiddenAddress: {"the address is private or does not use TLS", "if this is intended, set allow_private on the account"},
	notifier.ReasonRefused:          {"the receiver rejected the message", "check the URL and the signing secret with the receiver's owner, then redrive"},
	notifier.ReasonTooLate:          {nextStep: "check for a failing receiver, pauses and low account limits, then redrive if the message is still wanted"},
	notifier.ReasonAttemptsUsed:     {nextStep: "check the last error, and redrive when the receiver works again"},
	notifier.ReasonUnreachable:      {nextStep: "if this persists, ask the receiver's owner to check the URL, its DNS record and the server"},
	notifier.ReasonLedgerRewound:    {nextStep: "check the receiver's log for messages sent since the backup"},
}

// pushNextSteps replaces the next steps that need a provider's log.
var pushNextSteps = map[string]string{
	checkLog:            decideAboutPush,
	checkLogSinceBackup: noPushLog,
}

// expoReceiptReasons overrides reasons for a push that Expo's receipt has rejected. The general texts describe a delivery
// that is still waiting.
var expoReceiptReasons = map[notifier.Reason]explanation{
	notifier.ReasonBadCredentials: {"Apple or Google rejected the Expo project's key", "replace the key at Expo, then redrive"},
	notifier.ReasonThrottled:      {"the device got too many pushes", "send fewer to one device, and redrive if the push still matters"},
}

// nextStepsAfterRewind overrides the next step of a delivery whose only send may be missing from a restored ledger.
var nextStepsAfterRewind = map[notifier.Reason]string{
	notifier.ReasonPaused:  "resuming on the Pauses page risks a duplicate, and cancelling risks a loss",
	notifier.ReasonTooLate: "a redrive risks a duplicate",
}

// searchableReasons returns the reasons that a delivery can have, sorted by name.
func searchableReasons() []string {
	all := slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons())
	return slices.Sorted(slices.Values(phrase.Strings(all)))
}

// reasonFilter returns r for a link to the search page, or "" if that page would reject it as unknown.
func reasonFilter(r notifier.Reason) string {
	if !slices.Contains(searchableReasons(), string(r)) {
		return ""
	}
	return string(r)
}

// peerOf names the party that responds to a channel's requests.
func peerOf(channel notifier.Channel) string {
	if channel == notifier.ChannelWebhook {
		return "the receiver"
	}
	return "the provider"
}

// explainOn explains a reason in the terms of a channel.
func explainOn(channel notifier.Channel, r notifier.Reason) explanation {
	e, known := reasons[r]
	if !known && r != notifier.ReasonNone { // a node of the next release stored it
		return explanation{"a newer release recorded the reason " + string(r), "look up " + string(r) + " in the manual of the newer release"}
	}
	if channel == notifier.ChannelWebhook {
		e.meaning = cmp.Or(webhookReasons[r].meaning, e.meaning)
		e.nextStep = cmp.Or(webhookReasons[r].nextStep, e.nextStep)
	}
	if r == notifier.ReasonForbiddenAddress && (channel == notifier.ChannelEmail || channel == notifier.ChannelSMS) {
		e.nextStep = "keep the address, and check which recipients the provider allows for the account; then redrive"
	}
	if channeltable.Rows[channel].Push {
		e.nextStep = cmp.Or(pushNextSteps[e.nextStep], e.nextStep)
	}
	return e
}

// explainThrottling explains a response that has postponed a request. Only some of those report a rate limit: every
// temporary SMTP error has the same reason.
func explainThrottling(channel notifier.Channel, response string) explanation {
	cause := smtpreply.DelayUnexplained
	if response == "" || phrase.StatusCode(response) == strconv.Itoa(http.StatusTooManyRequests) {
		cause = smtpreply.DelayLimit
	} else if channel == notifier.ChannelEmail {
		cause = smtpreply.FindDelayCause(response)
	}
	switch cause {
	case smtpreply.DelayLimit:
		return explainOn(channel, notifier.ReasonThrottled)
	case smtpreply.DelayAddress:
		return explanation{"the provider has deferred this address", automatic}
	case smtpreply.DelayUnavailable:
		return explainOn(channel, notifier.ReasonBreaker)
	case smtpreply.DelayUnexplained:
	}
	return explanation{peerOf(channel) + " has asked to try again later", automatic + ". If this persists, read the last response"}
}

// explainAccount explains why an account has stopped.
func explainAccount(a alarm.AccountView) explanation {
	if a.Why == notifier.ReasonThrottled {
		return explainThrottling(a.Channel, shownResponse(a))
	}
	return explainOn(a.Channel, a.Why)
}

// lastThrottlingResponse returns the response to d's last throttled attempt, or "".
func lastThrottlingResponse(d *notifier.DeliveryState) string {
	for _, a := range slices.Backward(d.Attempts) {
		if a.Reason == notifier.ReasonThrottled {
			return a.ProviderStatus
		}
	}
	return ""
}

// explain explains the reason of d or of one of its attempts.
func explain(d *notifier.DeliveryState, r notifier.Reason) explanation {
	if r == notifier.ReasonInvalidAddress && d.Cause == notifier.CauseStop {
		return explanation{causes[d.Cause], "the number is valid, so keep it; the recipient can reply START"}
	}
	if e, ok := expoReceiptReasons[r]; ok && d.Channel == notifier.ChannelExpo && d.State == notifier.StateRejected && d.Reason == r {
		return e
	}
	if r == notifier.ReasonGaveUp && d.Hop > 0 {
		return explanation{"the route skipped or left this step", "check the notification's other deliveries"}
	}
	if r == notifier.ReasonThrottled {
		return explainThrottling(d.Channel, lastThrottlingResponse(d))
	}
	e := explainOn(d.Channel, r)
	if r == d.Reason && endedByLostAttempt(d) {
		e.meaning = "the ledger lost the record of an attempt in a restore"
	}
	if r == notifier.ReasonInvalidAddress && d.Channel == notifier.ChannelSMS {
		e.nextStep += ", unless its owner replied STOP"
	}
	if r == d.Reason && d.Channel == notifier.ChannelEmail {
		e.nextStep = cmp.Or(adviseOnMailbox(d), e.nextStep)
	}
	return e
}

// adviseOnMailbox returns the next step for an email that failed for a passing cause at its recipient's server, or "".
func adviseOnMailbox(d *notifier.DeliveryState) string {
	ranOut := d.Reason == notifier.ReasonTooLate || d.Reason == notifier.ReasonAttemptsUsed
	if !ranOut && d.Reason != notifier.ReasonRefused {
		return ""
	}
	response := findLastResponse(d).Text
	switch {
	case smtpreply.IsFullMailbox(response):
		return "the mailbox is full, so keep the address, and have the recipient free up space; then redrive"
	case ranOut && smtpreply.FindDelayCause(response) == smtpreply.DelayAddress:
		return "the mail server deferred this address, as in greylisting, and usually accepts a later message. " +
			"Check that the last response needs no fix, then redrive if the message is still wanted"
	}
	return ""
}

// explainAttempt is like explain, but also considers the attempt's error.
func explainAttempt(d *notifier.DeliveryState, a *notifier.AttemptView) explanation {
	if risk.StoppedByRetryCounter(*a) {
		return explanation{"the retry counter of a frequency cap was full", automatic}
	}
	if risk.StoppedByLiveCheck(*a) {
		return explanation{"the provider did not pass a live check, which carries no message", automatic}
	}
	if a.Reason == notifier.ReasonThrottled {
		return explainThrottling(d.Channel, a.ProviderStatus)
	}
	e := explain(d, a.Reason)
	if d.Channel == notifier.ChannelWebhook && hasCertificateError(a) {
		e.nextStep = checkCertificate
	}
	return e
}

// replaceRedrive returns a next step in which alternative takes the place of any advice to redrive. It keeps a repair
// that precedes "then redrive".
func replaceRedrive(nextStep, alternative string) string {
	if repair, _, ok := strings.Cut(nextStep, " then redrive"); ok {
		return strings.TrimRight(repair, ",;") + ". " + formatSentence(alternative)
	}
	if strings.Contains(nextStep, "redrive") {
		return alternative
	}
	return nextStep
}

// advise returns a sentence of what may have arrived and the next step.
func (e explanation) advise(effects string) string {
	return formatSentence(effects + "; " + e.nextStep)
}

// describeDeliveryEffects states what may have arrived through d, without denying that n's other deliveries did.
func describeDeliveryEffects(n *notifier.Notification, d *notifier.DeliveryState) string {
	effects := countUnbouncedEffects(d)
	otherMayHaveArrived := slices.ContainsFunc(n.Deliveries, func(other notifier.DeliveryState) bool {
		return other.ID != d.ID && (other.PossibleEffects > 0 || other.Arrived() || other.Resent())
	})
	if effects == 0 && otherMayHaveArrived {
		return "this delivery has not arrived"
	}
	return describeEffects(effects)
}

// countUnbouncedEffects returns how many of d's recorded attempts may have arrived. A bounced one did not.
func countUnbouncedEffects(d *notifier.DeliveryState) int {
	if hasBounced(d) {
		return max(0, d.PossibleEffects-1)
	}
	return d.PossibleEffects
}

func describeEffects(n int) string {
	switch n {
	case 0:
		return "nothing has reached the recipient"
	case 1:
		return "the message may have arrived once"
	}
	return fmt.Sprintf("the message may have arrived up to %d times", n)
}
