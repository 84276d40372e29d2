package rpc

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

const errorDomain = "notifier"

// grpcCode maps an error code to a gRPC code. Unavailable is reserved for errors that a generic
// client can safely retry.
func grpcCode(code notifier.Code) codes.Code {
	switch code {
	case notifier.CodeKeyRequired, notifier.CodeInvalid, notifier.CodeUnknownField,
		notifier.CodeUnsupportedField, notifier.CodeUnknownType, notifier.CodeDataMissing,
		notifier.CodeTemplateFailed, notifier.CodeNoAddress,
		notifier.CodeRequestTooLarge, notifier.CodePayloadTooLarge:
		return codes.InvalidArgument
	case notifier.CodeUnauthenticated:
		return codes.Unauthenticated
	case notifier.CodeForbidden:
		return codes.PermissionDenied
	case notifier.CodeNotFound:
		return codes.NotFound
	case notifier.CodeStateConflict, notifier.CodeVersionConflict, notifier.CodeWrongRegion:
		return codes.FailedPrecondition
	case notifier.CodeUnsupportedMediaType:
		return codes.Unimplemented // like grpc-go for an unknown encoding
	case notifier.CodeCursorExpired:
		return codes.OutOfRange
	case notifier.CodeKeyReused:
		return codes.AlreadyExists
	case notifier.CodeRateLimited:
		return codes.ResourceExhausted
	case notifier.CodeLedgerUnavailable, notifier.CodeOverloaded, notifier.CodeKeyBusy:
		return codes.Unavailable
	case notifier.CodeInternal:
		return codes.Internal
	}
	return codes.Internal
}

// newStatus converts an error to a status. The members of the HTTP problem document become the
// standard details of Google's API error model.
func newStatus(e *notifier.Error) *status.Status {
	message := e.Message
	info := &errdetails.ErrorInfo{Reason: string(e.Code), Domain: errorDomain, Metadata: map[string]string{}}
	details := []protoadapt.MessageV1{protoadapt.MessageV1Of(info)}
	if e.Field != "" {
		message = e.Field + ": " + message
		details = append(details, protoadapt.MessageV1Of(&errdetails.BadRequest{
			FieldViolations: []*errdetails.BadRequest_FieldViolation{{Field: validUTF8(e.Field), Description: validUTF8(e.Message)}}}))
	}
	for name, value := range e.Details {
		after, waits := value.(time.Duration)
		if name == calls.DetailRetryAfter && waits {
			details = append(details, protoadapt.MessageV1Of(&errdetails.RetryInfo{RetryDelay: durationpb.New(after)}))
			continue
		}
		info.Metadata[name] = validUTF8(formatDetail(value))
	}
	plain := status.New(grpcCode(e.Code), validUTF8(message))
	if full, err := plain.WithDetails(details...); err == nil {
		return full
	}
	return plain
}

// formatDetail formats an error detail as text. Lists are joined with commas.
func formatDetail(value any) string {
	if list, ok := value.([]string); ok {
		return strings.Join(list, ", ")
	}
	return fmt.Sprint(value)
}

// validUTF8 replaces invalid UTF-8, which protobuf strings cannot hold. Errors and provider
// responses may contain it.
func validUTF8(s string) string { return strings.ToValidUTF8(s, "\ufffd") }
