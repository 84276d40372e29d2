package dashboard

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
)

// saying is what a person is told of a reason. why follows "Not sent:", and do says
// what there is to do.
type saying struct{ why, do string }

const (
	doNothing = "nothing is to be done"
	doSettle  = "look for it in the provider's own log, then say below whether it arrived"
	// doWait is for what goes on by itself.
	doWait = "nothing is to be done, it goes on by itself"
)

// sayings has every reason there is. docs/on-call.md says more of each.
var sayings = map[notifier.Reason]saying{
	// Waiting.
	notifier.ReasonDue:            {"it is its turn", "if it stays so, look whether a node runs, and whether the account's limits are too low"},
	notifier.ReasonScheduled:      {"its time has not come", doWait},
	notifier.ReasonBackoff:        {"it waits after an attempt that failed", "the last attempt below says what went wrong, and it is tried again by itself"},
	notifier.ReasonThrottled:      {"the provider asked for patience", "nothing is to be done, but if it comes often, lower the account's max_per_second"},
	notifier.ReasonBreaker:        {"the provider or receiver fails, and is only tried now and then", "read the last attempt, check your own network, then look at the provider's status page"},
	notifier.ReasonBadCredentials: {"the provider refuses our credentials", "correct the account's key, password or sender, and restart the nodes"},
	notifier.ReasonCap:            {"the person has had enough for now", doWait},
	notifier.ReasonQuietHours:     {"the recipient's quiet hours are in effect", doWait},
	notifier.ReasonPaused:         {"a pause holds it", "see under Stopped who paused it and why, and resume it there"},
	notifier.ReasonRedisDown:      {"Redis does not answer", "bring Redis back"},
	notifier.ReasonEntityBusy:     {"an older version of the same entity is in flight", doWait},
	notifier.ReasonNextChannel:    {"an earlier step of the route is tried first", doWait},
	// Ended, and it may have arrived.
	notifier.ReasonReplyLost:     {"the connection broke before the answer came", doSettle},
	notifier.ReasonTimeOut:       {"the answer did not come in time", doSettle},
	notifier.ReasonProviderError: {"the provider's answer leaves open what it did", doSettle},
	notifier.ReasonWorkerLost:    {"the process died or hung during the call", doSettle},
	notifier.ReasonUnknownsUsed:  {"as many attempts as are allowed may have arrived", doSettle},
	// Ended otherwise.
	notifier.ReasonInvalidAddress:   {"the address is dead, or is none", "have the application drop this address"},
	notifier.ReasonForbiddenAddress: {"the address is not public, or has no TLS", "if that is meant, set allow_private on the account"},
	notifier.ReasonBadContent:       {"the message is too long, or cannot be sent on this channel", "correct the template, and have the application send a new one"},
	notifier.ReasonRefused:          {"the provider refused this message", "read its words below: if it refuses many, the account or the template is at fault"},
	notifier.ReasonCapped:           {"the person has had as many as are allowed", doNothing},
	notifier.ReasonStale:            {"a newer or equal version of the same entity was accepted", doNothing},
	notifier.ReasonSuppression:      {"somebody is not to be written to", "notifier suppressions, with -recipient or -address, says who asked for that"},
	notifier.ReasonGaveUp:           {"the original delivery arrived, so this redrive was not needed", doNothing},
	notifier.ReasonNotAllowed:       {"this installation writes to certain addresses only", doNothing},
	notifier.ReasonTooLate:          {"it expired before it could be sent", "find out what it waited for: a pause, a provider, Redis, or too low limits"},
	notifier.ReasonAttemptsUsed:     {"all of its attempts are used up", "find out what went wrong in the attempts below, then send it again"},
	notifier.ReasonCaller:           {"an application cancelled it", doNothing},
	notifier.ReasonOperator:         {"a person cancelled it", doNothing},
	notifier.ReasonForgotten:        {"the person was forgotten", doNothing},
	// Of attempts alone.
	notifier.ReasonUnreachable:   {"no connection came about", "if it stays so, check your own network and DNS"},
	notifier.ReasonGate:          {"it was stopped right before it left", doWait},
	notifier.ReasonLeaseLapsed:   {"the process that had it died or hung", "look why: the log, memory, the machine"},
	notifier.ReasonDrain:         {"the process was shutting down", doWait},
	notifier.ReasonClaimHeld:     {"another attempt holds the claim", doWait},
	notifier.ReasonLedgerRewound: {"the restored ledger had forgotten an attempt", "find out from the provider's log what was sent since the backup"},
}

// findable are the reasons that a delivery can have, by name.
func findable() []notifier.Reason {
	all := slices.Concat(notifier.WaitReasons[:], notifier.EndReasons[:])
	return slices.Sorted(slices.Values(all))
}

// advice is the one sentence on a reason: its word, how many effects are possible, and
// what to do.
func advice(r notifier.Reason, effects int) string {
	return fmt.Sprintf("%s: %s; %s.", r, arrivals(effects), sayings[r].do)
}

// arrivals says how many requests may have reached the person.
func arrivals(n int) string {
	switch n {
	case 0:
		return "nothing has reached the person"
	case 1:
		return "it may have arrived once"
	}
	return fmt.Sprintf("it may have arrived up to %d times", n)
}
