// Package apiclient has the request type and response parsing shared by clients of
// the HTTP API. Each client handles its own connections, authentication and retries.
package apiclient

import (
	"encoding/json"
	"errors"

	"github.com/notifier/notifier"
)

// Request is the body of POST /v1/notifications.
type Request struct {
	// Key is sent in the body because a leading quote is special in the header.
	Key       string           `json:"key"`
	Type      string           `json:"type"`
	Recipient string           `json:"recipient"`
	To        map[string][]any `json:"to,omitempty"`
	Data      map[string]any   `json:"data,omitempty"`
	Locale    string           `json:"locale,omitempty"`
	SendAt    string           `json:"send_at,omitempty"`
	ExpiresAt string           `json:"expires_at,omitempty"`
	Entity    string           `json:"entity,omitempty"`
	Version   int64            `json:"version,omitempty"`
	TimeZone  string           `json:"time_zone,omitempty"`
	Home      string           `json:"home,omitempty"`

	Attachments []notifier.Attachment `json:"attachments,omitempty"`
}

// Answer is an HTTP response.
type Answer struct {
	Status int
	// Replayed is true if the idempotency key had already been accepted.
	Replayed bool
	Body     []byte
}

// Notification parses a notification, ignoring unknown fields.
func Notification(body []byte) (*notifier.Notification, error) {
	var n notifier.Notification
	if err := json.Unmarshal(body, &n); err != nil || n.ID.IsZero() {
		return nil, errors.New("the response is not a notification; check that the server runs this version of notifier")
	}
	return &n, nil
}
