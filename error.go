package notifier

// Code is a machine-readable API error code.
type Code string

// API error codes. Package api defines each code's HTTP status and whether the
// idempotency key can be reused.
const (
	CodeKeyRequired       Code = "key_required"
	CodeInvalid           Code = "invalid"
	CodeUnknownField      Code = "unknown_field"
	CodeUnsupportedField  Code = "unsupported_field"
	CodeUnknownType       Code = "unknown_type"
	CodeDataMissing       Code = "data_missing"
	CodeTemplateFailed    Code = "template_failed"
	CodeNoAddress         Code = "no_address"
	CodeUnauthenticated   Code = "unauthenticated"
	CodeForbidden         Code = "forbidden"
	CodeNotFound          Code = "not_found"
	CodeStateConflict     Code = "state_conflict"
	CodeVersionConflict   Code = "version_conflict"
	CodeRequestTooLarge   Code = "request_too_large"
	CodePayloadTooLarge   Code = "payload_too_large"
	CodeKeyReused         Code = "key_reused"
	CodeRateLimited       Code = "rate_limited"
	CodeInternal          Code = "internal"
	CodeLedgerUnavailable Code = "ledger_unavailable"
	CodeOverloaded        Code = "overloaded"
	CodeKeyBusy           Code = "key_busy"
	CodeWrongRegion       Code = "wrong_region"

	// CodeUnsupportedMediaType reports an unsupported Content-Type or
	// Content-Encoding.
	CodeUnsupportedMediaType Code = "unsupported_media_type"

	// CodeCursorExpired reports that the event feed cannot continue from a cursor
	// without a gap.
	CodeCursorExpired Code = "cursor_expired"
)

// Error is an error returned to API callers. Code determines the status, Message
// describes the problem, and Field names the invalid field, if any.
type Error struct {
	Code    Code
	Message string
	Field   string
	// Details holds extra fields for the JSON error response.
	Details map[string]any
	// Err is the cause; it is logged, never sent to the caller.
	Err error
}

// Error returns the field, message and cause, omitting an empty field or cause.
func (e *Error) Error() string {
	s := e.Message
	if e.Field != "" {
		s = e.Field + ": " + s
	}
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }
