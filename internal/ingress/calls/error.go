package calls

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"runtime"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// DetailRetryAfter is the key in notifier.Error.Details for the time.Duration to
// wait before a retry.
const DetailRetryAfter = "retry_after"

// keyBusyFor is the retry delay while a request with the same key is being stored.
const keyBusyFor = time.Second

// PublicError returns the error to send to the client. Internal errors are replaced by a
// generic message.
func PublicError(err error) *notifier.Error {
	if e := asError(err); e != nil && e.Code != notifier.CodeInternal {
		if _, hasDelay := e.Details[DetailRetryAfter]; e.Code != notifier.CodeKeyBusy || hasDelay {
			return e
		}
		public := *e
		public.Details = map[string]any{}
		maps.Copy(public.Details, e.Details)
		public.Details[DetailRetryAfter] = keyBusyFor
		return &public
	}
	return &notifier.Error{Code: notifier.CodeInternal,
		Message: "internal server error; retry the request with the same idempotency key"}
}

// Overloaded returns a CodeOverloaded error with a retry delay of one second.
func Overloaded(message string) error {
	return &notifier.Error{Code: notifier.CodeOverloaded, Message: message, Details: map[string]any{DetailRetryAfter: time.Second}}
}

// IsServerError reports whether code is a server error rather than a client error.
func IsServerError(code notifier.Code) bool { return slices.Contains(serverErrorCodes(), code) }

func serverErrorCodes() []notifier.Code {
	return []notifier.Code{notifier.CodeInternal, notifier.CodeLedgerUnavailable, notifier.CodeOverloaded, notifier.CodeKeyBusy}
}

// LogLevel returns the log level of a server error. Load-related errors use the debug
// level so that a burst of requests cannot flood the log.
func LogLevel(code notifier.Code) slog.Level {
	if code == notifier.CodeOverloaded || code == notifier.CodeKeyBusy {
		return slog.LevelDebug
	}
	return slog.LevelError
}

// PanicText describes a panic for the log. The value may contain request data, so
// only runtime errors are printed in full.
func PanicText(p any) string {
	if err, ok := p.(error); ok {
		if runtimeErr, ok := errors.AsType[runtime.Error](err); ok {
			return runtimeErr.Error()
		}
	}
	return fmt.Sprintf("a %T", p)
}

func asError(err error) *notifier.Error {
	e, _ := errors.AsType[*notifier.Error](err)
	return e
}

func hasCode(err error, code notifier.Code) bool {
	e := asError(err)
	return e != nil && e.Code == code
}

// withIDField sets the field of a not-found error to "id" if it has none.
func withIDField(err error) error {
	e := asError(err)
	if e == nil || e.Code != notifier.CodeNotFound || e.Field != "" {
		return err
	}
	return &notifier.Error{Code: e.Code, Field: "id", Message: e.Message, Details: e.Details, Err: err}
}

func invalidFieldError(field, problem string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: problem}
}

// Again describes whether a failed request can be retried with the same idempotency key.
type Again uint8

const (
	// AgainNo means that a retry would fail in the same way.
	AgainNo Again = iota + 1
	// AgainCorrected means that nothing was stored, so a corrected request can reuse the key.
	AgainCorrected
	// AgainLater means that the request should be retried after the Retry-After delay.
	AgainLater
	// AgainSame means that the request may have been stored, and must be retried unchanged.
	AgainSame
	// AgainBug means that the key belongs to a different request: the client's keys are not unique.
	AgainBug
)

// StatusOf returns the HTTP status and retry rule for an error code. An unknown code gets 500.
func StatusOf(code notifier.Code) (status int, again Again) {
	switch code {
	case notifier.CodeKeyRequired, notifier.CodeInvalid, notifier.CodeUnknownField,
		notifier.CodeUnsupportedField, notifier.CodeUnknownType, notifier.CodeDataMissing,
		notifier.CodeTemplateFailed, notifier.CodeNoAddress:
		return http.StatusBadRequest, AgainCorrected
	case notifier.CodeUnauthenticated:
		return http.StatusUnauthorized, AgainNo
	case notifier.CodeForbidden:
		return http.StatusForbidden, AgainNo
	case notifier.CodeNotFound:
		return http.StatusNotFound, AgainNo
	case notifier.CodeStateConflict, notifier.CodeVersionConflict:
		return http.StatusConflict, AgainNo
	case notifier.CodeCursorExpired:
		return http.StatusGone, AgainNo
	case notifier.CodeRequestTooLarge, notifier.CodePayloadTooLarge:
		return http.StatusRequestEntityTooLarge, AgainCorrected
	case notifier.CodeUnsupportedMediaType:
		return http.StatusUnsupportedMediaType, AgainCorrected
	case notifier.CodeWrongRegion:
		return http.StatusMisdirectedRequest, AgainCorrected
	case notifier.CodeKeyReused:
		return http.StatusUnprocessableEntity, AgainBug
	case notifier.CodeRateLimited:
		return http.StatusTooManyRequests, AgainLater
	case notifier.CodeInternal:
		return http.StatusInternalServerError, AgainSame
	case notifier.CodeLedgerUnavailable, notifier.CodeOverloaded, notifier.CodeKeyBusy:
		return http.StatusServiceUnavailable, AgainSame
	}
	return http.StatusInternalServerError, AgainSame
}
