package relay

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/text/phrase"
)

// state is a record's state after an attempt. The outbox table stores these values.
type state string

const (
	pending  state = "pending"
	accepted state = "accepted"
	dead     state = "dead"
)

// verdict determines what a source does with a record.
type verdict struct {
	state state
	// id and replayed describe the notification of an accepted record.
	id       string
	replayed bool
	// reason explains why a record is pending or dead.
	reason string
	// delay is the time until a pending record's next attempt.
	delay time.Duration
	// held is true for a pending record whose send_at is still too far ahead for the server to accept.
	held bool
}

// maxRetryDelay limits the delay of a pending record that is not held, and the pause that Retry-After can cause.
// A proxy's maintenance page may request an hour for an outage of seconds.
const maxRetryDelay = time.Minute

// verdictForResult turns the server's result for a record of the given age into a verdict.
func verdictForResult(result client.Result, age time.Duration, expired bool) verdict {
	if result.Err == nil {
		return verdict{state: accepted, id: result.ID.String(), replayed: result.Replayed}
	}
	reason := sanitizeReason(result.Err.Error())
	switch e := asRejection(result.Err); {
	case expired && (e != nil || errors.Is(result.Err, errBlocked)):
		return verdict{state: dead, reason: "expired: the record is past its expires_at or -max-age; " + reason}
	case e != nil && isPermanentRejection(e):
		return verdict{state: dead, reason: reason}
	}
	// A delay proportional to the age backs off without an attempt counter.
	return verdict{state: pending, reason: reason, delay: min(max(age/10, time.Second), maxRetryDelay)}
}

// isSendAtTooFarAhead reports whether the server rejected a send_at as too far ahead. Only the
// detail of a client.Error distinguishes it from other errors of that field.
func isSendAtTooFarAhead(err error) bool {
	e := asRejection(err)
	return e != nil && e.Field == "send_at" && strings.HasPrefix(e.Detail, "send_at must be at most")
}

// isPastLifetime reports whether the server rejected a message as older than its type's expires_after.
func isPastLifetime(e *client.Error) bool {
	return e.Field == "created_at" && strings.HasPrefix(e.Detail, "the message expired")
}

// verdictForEarlyRecord returns the verdict for a record whose send_at is too far ahead. A holdable record is retried
// after half the remaining time, so it is accepted within a few attempts and before send_at.
func verdictForEarlyRecord(err error, untilSend time.Duration, holdable bool) verdict {
	if holdable {
		return verdict{state: pending, held: true, reason: sanitizeReason("held: " + err.Error()), delay: max(untilSend/2, time.Second)}
	}
	const remedy = "too early: publish the record closer to its send_at, increase the type's dedupe_window, or use a Postgres outbox; "
	return verdict{state: dead, reason: sanitizeReason(remedy + err.Error())}
}

// asRejection returns err if the server rejected this particular message. It returns nil
// for outages, rate limits and errors of the whole request, such as a revoked API key.
func asRejection(err error) *client.Error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok || e.WholeBatch || e.Status/100 != 4 || e.Status == http.StatusTooManyRequests || errors.Is(err, client.ErrMaybeStored) {
		return nil
	}
	return e
}

func isPermanentRejection(e *client.Error) bool {
	switch e.Code {
	case notifier.CodeUnknownType, notifier.CodeUnknownField, notifier.CodeUnsupportedField:
		return false // the producer may have been deployed before the policy or the server
	}
	if e.Field == "home" {
		return false // a node accepts a new region only after its restart
	}
	return e.Status == http.StatusBadRequest || e.Status == http.StatusRequestEntityTooLarge || e.Status == http.StatusUnprocessableEntity
}

// sanitizeReason makes s safe for a text column or a message header.
func sanitizeReason(s string) string {
	const maxBytes = 1000
	return phrase.Printable(strings.ToValidUTF8(s[:min(len(s), maxBytes)], ""))
}
