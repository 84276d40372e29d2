package account

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// signal is what a call's result shows about its account.
type signal uint8

const (
	signalConclusive       signal = iota // the provider sent the message or rejected it for good
	signalRejectedLocally                // the channel rejected the message without a request
	signalInterrupted                    // the gate or a graceful shutdown stopped the request
	signalRetryNow                       // for example, after an access token was renewed
	signalLimitLowered                   // a connection limit, after which a retry is immediate
	signalConnectionLimit                // any other connection limit
	signalThrottled                      // any other refusal that applies to the whole account
	signalFailed                         // no connection, rejected credentials or an unknown outcome
	signalRecipientDelayed               // routine, such as greylisting or a full mailbox
	signalRecipientRefused               // any other refusal that applies to one address
	signalSuspect                        // it may have lost the message, or is an unlisted refusal of a first attempt
)

// callHealth is a signal's effect on a circuit breaker.
type callHealth uint8

const (
	callInconclusive callHealth = iota
	callHealthy
	callFailed
)

// progress is a signal's effect on stall detection.
type progress uint8

const (
	progressUnknown progress = iota
	progressConclusive
	progressAccountFailed   // other deliveries would have failed too
	progressConnectionLimit // an account failure that another node's connections may have caused
	progressRecipientFailed // the failure may be specific to the recipient
)

// signalEffects is indexed by signal. Without a backup, any sign that the provider works is healthy. With one, an open
// breaker delays no delivery, so it opens sooner and only a conclusive probe closes it.
var signalEffects = [...]struct {
	breaker, withBackup, probeWithBackup callHealth
	stall                                progress
}{
	signalConclusive:       {callHealthy, callHealthy, callHealthy, progressConclusive},
	signalRejectedLocally:  {callHealthy, callHealthy, callInconclusive, progressUnknown},
	signalInterrupted:      {callInconclusive, callInconclusive, callInconclusive, progressUnknown},
	signalRetryNow:         {callInconclusive, callInconclusive, callInconclusive, progressAccountFailed},
	signalLimitLowered:     {callInconclusive, callInconclusive, callInconclusive, progressConnectionLimit},
	signalConnectionLimit:  {callHealthy, callHealthy, callFailed, progressConnectionLimit},
	signalThrottled:        {callHealthy, callHealthy, callFailed, progressAccountFailed},
	signalFailed:           {callFailed, callFailed, callFailed, progressAccountFailed},
	signalRecipientDelayed: {callHealthy, callHealthy, callFailed, progressUnknown},
	signalRecipientRefused: {callHealthy, callHealthy, callFailed, progressRecipientFailed},
	signalSuspect:          {callHealthy, callFailed, callFailed, progressRecipientFailed},
}

func classify(c *Call, res *channels.Result) signal {
	switch res.Outcome {
	case notifier.OutcomeSent:
		return signalConclusive
	case notifier.OutcomeRejected, notifier.OutcomeInvalidAddress:
		switch {
		case !c.Transmitted && (c.origin() != "" || res.Reason == notifier.ReasonBadContent || res.Reason == notifier.ReasonForbiddenAddress):
			return signalRejectedLocally
		case res.NotFinal:
			return signalSuspect
		}
		return signalConclusive
	case notifier.OutcomeUnknown:
		if res.AddressOnly {
			return signalSuspect
		}
		return signalFailed
	case notifier.OutcomeNotSent:
	}
	switch {
	case res.Unlisted && !c.FailedBefore:
		return signalSuspect
	case res.AddressOnly && res.Routine:
		return signalRecipientDelayed
	case res.AddressOnly:
		return signalRecipientRefused
	case res.Reason == notifier.ReasonGate, res.Draining:
		return signalInterrupted
	case res.Routine && res.Again:
		return signalLimitLowered
	case res.Routine:
		return signalConnectionLimit
	case res.Again:
		return signalRetryNow
	case res.Reason == notifier.ReasonUnreachable, res.Reason == notifier.ReasonBadCredentials:
		return signalFailed
	}
	return signalThrottled
}

// effects looks s up in signalEffects. With many origins, one server's failure is that of a recipient.
func (s signal) effects(c *Call, res *channels.Result, hasBackup bool) (callHealth, progress) {
	e := signalEffects[s]
	if e.stall == progressAccountFailed && c.origin() != "" && !res.AccountWide {
		e.stall = progressRecipientFailed
	}
	switch {
	case !hasBackup:
		return e.breaker, e.stall
	case c.Probe:
		return e.probeWithBackup, e.stall
	}
	return e.withBackup, e.stall
}
