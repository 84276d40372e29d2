package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/plainjson"
)

// Accepted identifies a durably stored notification.
type Accepted struct {
	ID notifier.ID `json:"id"`
	// Replayed is true if the idempotency key was already stored, possibly by an earlier
	// attempt of the same call.
	Replayed bool `json:"replayed"`
	// Ignored lists the parts of the message that had no effect.
	Ignored []string `json:"ignored"`
}

// Send returns once the server has durably stored the message. Delivery happens later;
// use Get to follow it.
func (c *Client) Send(ctx context.Context, m Message) (Accepted, error) {
	body, err := m.encode()
	if err != nil {
		return Accepted{}, err
	}
	resp, err := c.In(m.Home).Do(ctx, newSendRequest(body))
	if err != nil {
		return Accepted{}, err
	}
	a, err := parseAccepted(resp)
	if err != nil {
		return Accepted{}, fmt.Errorf("%w: %w", ErrMaybeStored, err)
	}
	return a, nil
}

func newSendRequest(body []byte) Request {
	return Request{Method: http.MethodPost, Path: "/v1/notifications", Body: body, Idempotent: true}
}

func parseAccepted(resp *Response) (Accepted, error) {
	a := Accepted{Replayed: resp.Header.Get("Idempotent-Replayed") == "true"}
	if json.Unmarshal(resp.Body, &a) != nil || a.ID.IsZero() {
		return Accepted{}, &Error{Status: resp.Status}
	}
	return a, nil
}

func (m *Message) encode() ([]byte, error) {
	if err := checkKey(m.Key); err != nil {
		return nil, err
	}
	body, err := plainjson.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode message: %w", err)
	}
	return body, nil
}

// Get returns the current state of a notification, or an error that matches ErrNotFound.
func (c *Client) Get(ctx context.Context, id notifier.ID) (*notifier.Notification, error) {
	return doJSON[notifier.Notification](ctx, c, Request{Method: http.MethodGet, Path: "/v1/notifications/" + id.String()})
}

// GetByKey is like Get, but finds the notification by its idempotency key.
func (c *Client) GetByKey(ctx context.Context, key string) (*notifier.Notification, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	type page struct{ Notifications []notifier.Notification }
	p, err := doJSON[page](ctx, c, Request{Method: http.MethodGet, Path: "/v1/notifications?key=" + url.QueryEscape(key)})
	if err != nil {
		return nil, err
	}
	if len(p.Notifications) == 0 {
		return nil, fmt.Errorf("idempotency key %q: %w", key, ErrNotFound)
	}
	return &p.Notifications[0], nil
}
