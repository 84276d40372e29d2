// Package adapter holds the code that the channels share and that is not part of their public API.
package adapter

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// ValidateAccount validates the settings that all HTTP channels share. allowPlain permits an http
// endpoint. Unless pathAdvice is empty, the endpoint must not have a path.
func ValidateAccount(c channels.AccountConfig, allowPlain bool, pathAdvice string) []*channels.FieldError {
	wrong := c.Validate()
	if e := c.CheckEndpoint(allowPlain); e != nil {
		wrong = append(wrong, e)
	}
	if u, err := url.Parse(c.Endpoint); pathAdvice != "" && err == nil && strings.Trim(u.Path, "/") != "" {
		wrong = append(wrong, channels.FieldErrorf("endpoint", "must not contain a path: %s", pathAdvice))
	}
	return wrong
}

// InvalidField returns the error for an invalid field of an address or receipt.
func InvalidField(field, message string) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: message}
}

// TemplateError returns the error for an invalid rendered field. err may be nil.
func TemplateError(field, message string, err error) error {
	return &notifier.Error{Code: notifier.CodeTemplateFailed, Field: field, Message: message, Err: err}
}

// TooLarge returns the error for content that exceeds a channel's limit in bytes.
func TooLarge(ch notifier.Channel, what string, size, limit int) error {
	return &notifier.Error{
		Code:    notifier.CodePayloadTooLarge,
		Message: fmt.Sprintf("the %s has %d bytes; at most %d are allowed", what, size, limit),
		Details: map[string]any{"channel": string(ch), "size": size, "limit": limit},
	}
}

// IsVisibleASCII reports whether s has only printable ASCII characters and no spaces.
func IsVisibleASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}

// CollapseHeader returns id unchanged if it is printable ASCII under 64 bytes. Otherwise it returns
// the ID's 64-character SHA-256 hash, which is too long to collide with an unchanged ID.
func CollapseHeader(id string) string {
	outside := func(r rune) bool { return r < ' ' || r > '~' }
	// HTTP strips leading and trailing spaces from header values, so an ID with such spaces must be hashed.
	if id != "" && len(id) < 2*sha256.Size && !strings.ContainsFunc(id, outside) && strings.TrimSpace(id) == id {
		return id
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:])
}

// SetAttemptHeaders identifies an attempt, so that a simulator or proxy can log it.
func SetAttemptHeaders(h http.Header, c *channels.Call) {
	h.Set("X-Delivery", c.Delivery.ID.String())
	h.Set("X-Type", c.Delivery.Type)
	h.Set("X-Attempt", strconv.FormatInt(c.Fence, 10))
}

// Do sends req, whose context carries g. It returns the response that g recorded, or nil if there was none.
func Do(client *http.Client, req *http.Request, g *channels.Guard) (*channels.Answer, error) {
	resp, err := client.Do(req)
	if err == nil {
		resp.Body.Close()
	}
	return g.Answer(), err
}

// URLResult is like [channels.TransportResult] for an address that is a URL. A private address is rejected.
func URLResult(err error, g *channels.Guard) channels.Result {
	res := channels.TransportResult(err, g)
	if res.Outcome == notifier.OutcomeNotSent && errors.Is(err, channels.ErrForbiddenAddress) {
		res.Outcome, res.Reason = notifier.OutcomeRejected, notifier.ReasonForbiddenAddress
	}
	return res
}

// Rejected returns the result for a delivery that is rejected without a request.
func Rejected(reason notifier.Reason, status string) channels.Result {
	return channels.Result{Outcome: notifier.OutcomeRejected, Reason: reason, ProviderStatus: status}
}
