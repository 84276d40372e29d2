package deliverytest

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// NewResult returns a provider's result that has no other details.
func NewResult(o notifier.Outcome, r notifier.Reason) channels.Result {
	return channels.Result{Outcome: o, Reason: r}
}

// LostReply is the result of a request whose response never arrives.
var LostReply = NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)

// TransientRejection is a provider rejection that send_first retries.
var TransientRejection = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true, ProviderStatus: "404"}

// Unprocessed is the result of a request that the provider proved not to have processed.
var Unprocessed = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, Again: true}

// These results are typical failures. A 404 does not open the circuit breaker, so only the retry budget limits its
// retries.
var (
	Result401         = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials}
	Result404         = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true}
	Result429         = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true, Congested: true}
	Result500         = channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonProviderError}
	ResultUnreachable = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable}
	ResultGreylisted  = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}
)
