package calls

import (
	"net/http"

	"github.com/notifier/notifier"
)

// Again says whether a request that was answered with an error may be sent
// again with the same key.
type Again uint8

const (
	// AgainNo says that another copy meets the same answer.
	AgainNo Again = iota + 1
	// AgainCorrected says that nothing was stored: the key is free for a
	// corrected request.
	AgainCorrected
	// AgainLater says that the same request should come after Retry-After.
	AgainLater
	// AgainSame says that the request may have been stored, and that the same
	// request with the same key will tell.
	AgainSame
	// AgainBug says that the key stands for another request: the caller's
	// keys are not unique.
	AgainBug
)

// StatusOf is the one table from code to status, for programs and for people. A code that it does not know
// is a fault of ours: 500.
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
