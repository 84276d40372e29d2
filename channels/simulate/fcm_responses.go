package simulate

import (
	"fmt"
	"net/http"
	"strings"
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
	details := []map[string]any{}
	if code != "" {
		details = append(details, map[string]any{"@type": fcmErrorType, "errorCode": code})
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
	return &response{status: status, reason: reason, payload: mustJSON(map[string]any{"error": e})}
}

// faultResponse returns the FCM response that simulates fault f. f.Reason is an error code,
// optionally followed by a field name: "INVALID_ARGUMENT message.token". A code that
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
	code, field, found := strings.Cut(f.Reason, " ")
	var violations []string
	if found {
		violations = []string{field}
	}
	if code == grpcCodeName(f.Status) && f.Status != http.StatusBadRequest && f.Status < 500 {
		code = ""
	}
	a := fcmError(f.Status, code, fmt.Sprintf("Simulated fault with status %d.", f.Status), violations...)
	a.retryAfter, a.reason = f.RetryAfter, f.Reason
	return a
}
