package ledger

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// ResolveAfter is how long an operator must wait before resolving an unknown outcome,
// because the provider's response may still arrive. The force option skips the wait.
const ResolveAfter = time.Hour

// UseForce ends the error for a resolution before ResolveAfter. The dashboard replaces it with the name of its control.
const UseForce = "use force"

// ActionTarget is the stored state of a delivery that an operator acts on. Its methods
// decide which actions are allowed, so that all ledgers apply the same rules.
type ActionTarget struct {
	Order notifier.Order
	// State and FinishedAt describe the outcome. They are zero for an unfinished delivery.
	State      notifier.State
	FinishedAt time.Time
	// Confirmed is true if later evidence shows that the provider accepted the message.
	Confirmed bool
	// Bounces is the result of notifier.DeliveryState.Bounces.
	Bounces int
	// Resolution is "sent" or "not_sent" if an operator has resolved the delivery, and empty
	// otherwise.
	Resolution string
	// NoContent is true if retention has removed the content.
	NoContent bool
	// ExpiresAt is when the notification expires. Zero means never.
	ExpiresAt time.Time
	// Maybe counts the attempts whose message may have reached the recipient.
	Maybe int
	// Reason explains why the delivery ended in State.
	Reason notifier.Reason
	// Unsent is true if the delivery ended with a call that provably sent nothing.
	Unsent bool
}

// ApplyEvidence updates s from the delivery's evidence, which must be ordered oldest
// first. It records any operator resolution and whether the provider accepted the
// message. If a receipt reports a failure, such as a bounce, the state becomes rejected.
// providerID is the provider's message ID that was stored with the outcome.
func (s *ActionTarget) ApplyEvidence(providerID string, evidence []EvidenceSummary) {
	d := notifier.DeliveryState{State: s.State, PossibleEffects: s.Maybe, Acts: ActsIn(evidence)}
	for _, e := range evidence {
		if e.Kind == EvidencePerson {
			s.Resolution = e.Outcome.String()
		}
		if state, ok := e.Kind.Receipt(); ok {
			d.Receipts = append(d.Receipts, notifier.ReceiptView{At: e.At, State: state, Reason: e.Reason, ProviderID: e.Message})
		}
	}
	byEvidence, _ := Shown(notifier.StateUnknown, notifier.ReasonNone, "", evidence)
	s.Confirmed = byEvidence == notifier.StateSent || byEvidence == notifier.StateDelivered
	s.Bounces = d.Bounces()
	if s.Resolution == notifier.OutcomeSent.String() {
		s.Confirmed = d.Arrived() // the resolution may be about an attempt that did not bounce
	}
	if state, reason := Shown(s.State, s.Reason, providerID, evidence); state == notifier.StateRejected {
		s.State, s.Reason = state, reason
	}
}

// ResolutionOutcome returns the outcome that is stored for a manual resolution.
func ResolutionOutcome(sent bool) notifier.Outcome {
	if sent {
		return notifier.OutcomeSent
	}
	return notifier.OutcomeNotSent
}

func stateConflict(field, message string) error {
	return &notifier.Error{Code: notifier.CodeStateConflict, Field: field, Message: message}
}

// Resolve checks whether the resolution is allowed. already is true if the same
// resolution is already stored.
func (s *ActionTarget) Resolve(r *notifier.Resolution, now time.Time) (already bool, err error) {
	unknown := s.State == notifier.StateUnknown
	failed := s.State == notifier.StateRejected || s.State == notifier.StateExpired || s.State == notifier.StateDead ||
		s.State == notifier.StateSuppressed && s.Reason != notifier.ReasonStale && s.Reason != notifier.ReasonGaveUp
	endedInDoubt := (s.State == notifier.StateExpired || s.State == notifier.StateDead) && s.Maybe > s.Bounces
	isResolvable := unknown || endedInDoubt || failed && !r.Sent
	switch {
	case s.Resolution == ResolutionOutcome(r.Sent).String():
		return true, nil
	case s.Resolution != "":
		return false, stateConflict("sent", "the delivery was already resolved the opposite way, and a resolution is final")
	case s.State == "":
		return false, stateConflict("", "the delivery has not ended yet, so it cannot be resolved")
	case failed && !isResolvable && s.Bounces > 0:
		return false, stateConflict("", "the outcome is known: a receipt reports that the message failed, so it cannot be resolved as sent")
	case !isResolvable:
		return false, stateConflict("", "the outcome is known: a delivery can be resolved as sent only if it is unknown, or is dead or expired after an attempt that may have arrived, and as not sent only if it is unknown, dead, rejected, expired or blocked by a suppression, a cap or the allowlist")
	case s.Confirmed:
		return false, stateConflict("", "the outcome has since become known: the provider accepted the message")
	case unknown && !r.Force && now.Before(s.FinishedAt.Add(ResolveAfter)):
		return false, stateConflict("force", "the attempt ended less than an hour ago and a late result may still be recorded: wait, or "+UseForce)
	}
	return false, nil
}

// Redrive checks whether the redrive is allowed, and returns the expiry of the new delivery.
func (s *ActionTarget) Redrive(r *notifier.Redrive, now time.Time) (expires time.Time, err error) {
	expires = s.ExpiresAt
	if !r.ExpiresAt.IsZero() {
		expires = r.ExpiresAt
	}
	d := notifier.DeliveryState{State: s.State, Reason: s.Reason, PossibleEffects: s.Maybe}
	if s.Unsent {
		d.Attempts = []notifier.AttemptView{reach.UnsentAttempt(s.Reason)}
	}
	switch {
	case s.State == "":
		err = stateConflict("", "the delivery has not ended yet, so it cannot be redriven")
	case !d.Redrivable(notifier.OrderSendFirst):
		err = stateConflict("", "only suppressed, expired, rejected, dead or unknown deliveries can be redriven, and not stale ones")
	case s.Confirmed:
		err = stateConflict("", "the outcome has since become known: the provider accepted the message")
	case s.NoContent:
		err = stateConflict("", "the content has been removed by retention.content, because it held an expired secret, or because the recipient was forgotten: send a new notification")
	case s.State == notifier.StateDead && s.Reason == notifier.ReasonBadContent:
		err = stateConflict("", "the stored message is corrupt: send a new notification")
	case !d.Redrivable(s.Order) && s.Resolution != notifier.OutcomeNotSent.String():
		err = stateConflict("", "the message may have arrived, and claim_first never sends twice: first resolve the delivery as not sent, but only if it did not arrive")
	case !expires.IsZero() && !expires.After(now) && !r.ExpiresAt.IsZero():
		err = &notifier.Error{Code: notifier.CodeInvalid, Field: "expires_at", Message: "must be in the future"}
	case !expires.IsZero() && !expires.After(now):
		err = stateConflict("expires_at", "the notification has expired: set a new expiry to redrive it")
	}
	return expires, err
}
