package notifier

import "fmt"

// State is the status of a delivery in the API.
type State string

// The states of a delivery. All but StatePending and StateSending are final.
const (
	StatePending    State = "pending"
	StateSending    State = "sending"
	StateSent       State = "sent"
	StateDelivered  State = "delivered"
	StateRejected   State = "rejected"
	StateUnknown    State = "unknown"
	StateSuppressed State = "suppressed"
	StateExpired    State = "expired"
	StateDead       State = "dead"
	StateCancelled  State = "cancelled"
)

// States lists all states in lifecycle order.
var States = [...]State{StatePending, StateSending, StateSent, StateDelivered, StateRejected, StateUnknown,
	StateSuppressed, StateExpired, StateDead, StateCancelled}

// Finished reports whether s is a final state.
func (s State) Finished() bool { return s != StatePending && s != StateSending }

// precedence orders final states from best to worst for Summarize.
var precedence = [...]State{StateDelivered, StateSent, StateUnknown, StateDead,
	StateRejected, StateExpired, StateSuppressed, StateCancelled}

// Summarize returns a notification's state from its delivery counts: pending if any
// delivery is unfinished, otherwise the best final state.
func Summarize(counts map[State]int) State {
	if counts[StatePending]+counts[StateSending] > 0 {
		return StatePending
	}
	for _, s := range precedence {
		if counts[s] > 0 {
			return s
		}
	}
	return StatePending
}

// Outcome is the result of one provider call. The zero value is OutcomeUnknown, so an
// unset result never means success or that a retry is safe.
type Outcome uint8

const (
	// OutcomeUnknown means the request may have been sent, but no conclusive response
	// arrived.
	OutcomeUnknown Outcome = iota
	// OutcomeSent means the provider accepted the message.
	OutcomeSent
	// OutcomeRejected means the provider rejected the message.
	OutcomeRejected
	// OutcomeInvalidAddress means the provider rejected the address as invalid.
	OutcomeInvalidAddress
	// OutcomeNotSent means the request was provably not processed: the connection
	// failed, the pre-send check stopped it, or the provider throttled or deferred it.
	OutcomeNotSent
)

var outcomeNames = [...]string{"unknown", "sent", "rejected", "invalid_address", "not_sent"}

// String returns the name used in JSON, SQL and metrics.
func (o Outcome) String() string {
	if int(o) < len(outcomeNames) {
		return outcomeNames[o]
	}
	return fmt.Sprintf("outcome(%d)", uint8(o))
}

// MarshalText implements encoding.TextMarshaler.
func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Outcome) UnmarshalText(b []byte) error {
	for i, n := range outcomeNames {
		if n == string(b) {
			*o = Outcome(i)
			return nil
		}
	}
	return fmt.Errorf("outcome %q is not one of %v", b, outcomeNames)
}

// Reason explains the state of a delivery or attempt. Logs, metrics, SQL and JSON use
// the same fixed set of values.
type Reason string

// Reasons of a pending delivery.
const (
	ReasonNone           Reason = ""
	ReasonDue            Reason = "due"
	ReasonScheduled      Reason = "scheduled"
	ReasonBackoff        Reason = "backoff"
	ReasonThrottled      Reason = "throttled"
	ReasonBreaker        Reason = "breaker"
	ReasonBadCredentials Reason = "bad_credentials"
	ReasonCap            Reason = "cap"
	ReasonQuietHours     Reason = "quiet_hours"
	ReasonPaused         Reason = "paused"
	ReasonRedisDown      Reason = "redis_down"
	ReasonEntityBusy     Reason = "entity_busy"
	ReasonNextChannel    Reason = "next_channel"
)

// Reasons of finished deliveries.
const (
	ReasonReplyLost        Reason = "reply_lost"
	ReasonWorkerLost       Reason = "worker_lost"
	ReasonTimeOut          Reason = "time_out"
	ReasonProviderError    Reason = "provider_error"
	ReasonUnknownsUsed     Reason = "unknowns_used"
	ReasonInvalidAddress   Reason = "invalid_address"
	ReasonForbiddenAddress Reason = "forbidden_address"
	ReasonBadContent       Reason = "bad_content"
	ReasonRefused          Reason = "refused"
	ReasonCapped           Reason = "capped"
	ReasonStale            Reason = "stale"
	ReasonSuppression      Reason = "suppression"
	ReasonGaveUp           Reason = "gave_up"
	ReasonNotAllowed       Reason = "not_allowed"
	ReasonTooLate          Reason = "too_late"
	ReasonAttemptsUsed     Reason = "attempts_used"
	ReasonCaller           Reason = "caller"
	ReasonOperator         Reason = "operator"
	ReasonForgotten        Reason = "forgotten"
)

// Reasons that apply only to attempts.
const (
	ReasonUnreachable Reason = "unreachable"  // never connected
	ReasonGate        Reason = "gate"         // stopped by the final check before sending
	ReasonLeaseLapsed Reason = "lease_lapsed" // the lease expired without a result
	ReasonDrain       Reason = "drain"        // requeued at shutdown
	ReasonClaimHeld   Reason = "claim_held"   // another worker holds the claim
	// ReasonLedgerRewound means a claim or tombstone exists for an attempt that the ledger
	// has no record of, so the ledger has lost commits.
	ReasonLedgerRewound Reason = "ledger_rewound"
)

// WaitReasons lists the reasons of pending deliveries.
var WaitReasons = [...]Reason{ReasonDue, ReasonScheduled, ReasonBackoff, ReasonThrottled, ReasonBreaker, ReasonBadCredentials, ReasonCap,
	ReasonQuietHours, ReasonPaused, ReasonRedisDown, ReasonEntityBusy, ReasonNextChannel}

// EndReasons lists the reasons of finished deliveries.
var EndReasons = [...]Reason{ReasonReplyLost, ReasonWorkerLost, ReasonTimeOut, ReasonProviderError, ReasonUnknownsUsed, ReasonInvalidAddress,
	ReasonForbiddenAddress, ReasonBadContent, ReasonRefused, ReasonCapped, ReasonStale, ReasonSuppression, ReasonGaveUp, ReasonNotAllowed,
	ReasonTooLate, ReasonAttemptsUsed, ReasonCaller, ReasonOperator, ReasonForgotten}

// AttemptReasons lists the reasons that apply only to attempts.
var AttemptReasons = [...]Reason{ReasonUnreachable, ReasonGate, ReasonLeaseLapsed, ReasonDrain, ReasonClaimHeld, ReasonLedgerRewound}
