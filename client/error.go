package client

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/notifier/notifier"
)

// ErrMaybeStored means that a call failed, but one of its attempts may have taken effect.
// Send the message again with the same idempotency key; a new key could cause a duplicate.
//
// Test for it with errors.Is before you inspect an [*Error]. If one attempt lost its
// response and the next was rejected, the error matches both.
var ErrMaybeStored = errors.New("the request may have been stored")

// ErrNotFound matches the error for a notification or other resource that does not exist.
var ErrNotFound = errors.New("not found")

// Error is an error response, or the equivalent for a message that the client rejected
// without sending it.
type Error struct {
	// Status is the HTTP status code.
	Status int `json:"status"`
	// Code is empty if the response did not come from notifier, as with a proxy's 502.
	Code notifier.Code `json:"code"`
	// Field is the path of the invalid input, if any.
	Field string `json:"field"`
	// Detail describes the problem. Without a Code, it is the start of a plain-text response, or empty.
	Detail string `json:"detail"`
	// ID identifies the original notification if Code is key_reused.
	ID string `json:"id"`
	// Home names the correct region if Code is wrong_region.
	Home string `json:"home"`
	// RetryAfter is the delay that the server requested, if any.
	RetryAfter time.Duration `json:"-"`
	// WholeBatch is true if a batch request failed, rather than this message in it.
	WholeBatch bool `json:"-"`
}

// Error returns the code, field and detail.
func (e *Error) Error() string {
	switch {
	case e.Code == "" && e.Detail != "":
		return fmt.Sprintf("unexpected response %d %s: %q", e.Status, http.StatusText(e.Status), e.Detail)
	case e.Code == "":
		return fmt.Sprintf("unexpected response %d %s: not from the notifier API", e.Status, http.StatusText(e.Status))
	case e.Field == "":
		return fmt.Sprintf("%s: %s", e.Code, e.Detail)
	}
	return fmt.Sprintf("%s (%s): %s", e.Code, e.Field, e.Detail)
}

// Is makes a not_found error match ErrNotFound, unless the endpoint itself does not exist.
func (e *Error) Is(target error) bool {
	return target == ErrNotFound && e.Code == notifier.CodeNotFound && e.Field != "path"
}

// notSentError is a network error that occurred before a connection was established.
type notSentError struct{ error }

func (e notSentError) Unwrap() error { return e.error }
