package calls

import (
	"net/http"

	"github.com/notifier/notifier"
)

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
