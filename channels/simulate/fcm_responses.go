package simulate

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// FCM error codes that the simulator uses.
// https://firebase.google.com/docs/reference/fcm/rest/v1/ErrorCode
const (
	invalidArgument = "INVALID_ARGUMENT"
	unregistered    = "UNREGISTERED"
	senderMismatch  = "SENDER_ID_MISMATCH"
)

const (
	fcmErrorType   = "type.googleapis.com/google.firebase.fcm.v1.FcmError"
	apnsErrorType  = "type.googleapis.com/google.firebase.fcm.v1.ApnsError"
	badRequestType = "type.googleapis.com/google.rpc.BadRequest"
)

// grpcCodeName returns the gRPC code name that Google uses for an HTTP status.
// https://cloud.google.com/apis/design/errors#error_model
func grpcCodeName(status int) string {
	switch status {
	case http.StatusBadRequest:
		return "INVALID_ARGUMENT"
	case http.StatusUnauthorized:
		return "UNAUTHENTICATED"
	case http.StatusForbidden:
		return "PERMISSION_DENIED"
	case http.StatusNotFound:
		return "NOT_FOUND"
	case http.StatusTooManyRequests:
		return "RESOURCE_EXHAUSTED"
	case http.StatusServiceUnavailable:
		return "UNAVAILABLE"
	case http.StatusInternalServerError:
		return "INTERNAL"
	}
	return "UNKNOWN"
}

// fcmError returns an error response in Google's API format. code is an optional FCM
// error code, such as "UNREGISTERED", to include in the error's details.
func fcmError(status int, code, message string, violations ...string) *response {
	return fcmErrorWithCause(status, code, message, nil, violations)
}

// fcmErrorWithCause is like fcmError, and adds the response of APNs to the details unless apple is nil.
func fcmErrorWithCause(status int, code, message string, apple *response, violations []string) *response {
	details := []map[string]any{}
	if code != "" {
		details = append(details, map[string]any{"@type": fcmErrorType, "errorCode": code})
	}
	if apple != nil {
		details = append(details, map[string]any{"@type": apnsErrorType, "statusCode": apple.status, "reason": apple.reason})
	}
	for _, field := range violations {
		details = append(details, map[string]any{"@type": badRequestType,
			"fieldViolations": []map[string]any{{"field": field, "description": message}}})
	}
	e := map[string]any{"code": status, "message": message, "status": grpcCodeName(status)}
	if len(details) > 0 {
		e["details"] = details
	}
	reason := code
	if reason == "" {
		reason = grpcCodeName(status)
	}
	return &response{status: status, reason: reason, cause: apple, payload: mustJSON(map[string]any{"error": e})}
}

// appleErrorSuffix matches the end of a fault's reason, as in "INVALID_ARGUMENT APNs 410 Unregistered".
var appleErrorSuffix = lazyregexp.New(`(?:^| )APNs ([45]\d\d) (\w+)$`)

// cutAppleError splits a fault's reason into FCM's part and the response of APNs, which is nil if there is none.
func cutAppleError(reason string) (string, *response) {
	m := appleErrorSuffix.FindStringSubmatch(reason)
	if m == nil {
		return reason, nil
	}
	status, _ := strconv.Atoi(m[1]) // three digits
	return strings.TrimSuffix(reason, m[0]), apnsError(status, m[2])
}

// faultResponse returns the FCM response that simulates fault f. f.Reason is an error code,
// optionally followed by a field name and by the response of APNs:
// "INVALID_ARGUMENT message.token APNs 400 BadDeviceToken". A code that
// only restates the HTTP status, such as NOT_FOUND for 404, is left out of the error's
// details unless the status is 400 or 5xx.
func (s *fcmServer) faultResponse(f *Fault, ok *response) *response {
	switch {
	case f.Kind == FaultDeadToken:
		return fcmError(http.StatusNotFound, unregistered, "Requested entity was not found.")
	case f.Kind == FaultRedirect || f.HTML:
		return f.httpResponse(ok)
	case f.Status/100 == 2:
		a := *ok
		a.status = f.Status
		return &a
	case f.Channel == channelFCMToken:
		return tokenError(f.Status, f.Reason, "")
	}
	reason, apple := cutAppleError(f.Reason)
	code, field, found := strings.Cut(reason, " ")
	var violations []string
	if found {
		violations = []string{field}
	}
	if code == grpcCodeName(f.Status) && f.Status != http.StatusBadRequest && f.Status < 500 {
		code = ""
	}
	a := fcmErrorWithCause(f.Status, code, fmt.Sprintf("Simulated fault with status %d.", f.Status), apple, violations)
	a.retryAfter, a.reason = f.RetryAfter, f.Reason
	return a
}
