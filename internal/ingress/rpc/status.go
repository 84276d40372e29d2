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

// domain is whose codes the reasons in ErrorInfo are.
const domain = "notifier"

// codeOf is the one table from our codes to those of gRPC. Unavailable is for what
// the same call may be repeated after, by a client that knows no more than the code.
func codeOf(code notifier.Code) codes.Code {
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
		return codes.Unimplemented // as grpc-go says of an encoding that it has not got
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

// statusOf is an error as callers get it: what the problem document of the HTTP API
// says, in the details that Google's API error model has for it.
func statusOf(e *notifier.Error) *status.Status {
	message := e.Message
	info := &errdetails.ErrorInfo{Reason: string(e.Code), Domain: domain, Metadata: map[string]string{}}
	details := []protoadapt.MessageV1{protoadapt.MessageV1Of(info)}
	if e.Field != "" {
		message = e.Field + ": " + message
		details = append(details, protoadapt.MessageV1Of(&errdetails.BadRequest{
			FieldViolations: []*errdetails.BadRequest_FieldViolation{{Field: valid(e.Field), Description: valid(e.Message)}}}))
	}
	for name, value := range e.Details {
		after, waits := value.(time.Duration)
		if name == calls.DetailRetryAfter && waits {
			details = append(details, protoadapt.MessageV1Of(&errdetails.RetryInfo{RetryDelay: durationpb.New(after)}))
			continue
		}
		info.Metadata[name] = valid(detail(value))
	}
	plain := status.New(codeOf(e.Code), valid(message))
	if full, err := plain.WithDetails(details...); err == nil {
		return full
	}
	return plain
}

// detail is a value as text; of a list its items.
func detail(value any) string {
	if list, ok := value.([]string); ok {
		return strings.Join(list, ", ")
	}
	return fmt.Sprint(value)
}

// valid is text that a message can hold. An error may repeat what a caller sent.
func valid(s string) string { return strings.ToValidUTF8(s, "\ufffd") }
