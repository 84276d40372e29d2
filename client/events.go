package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier"
)

const (
	eventPollInterval = time.Second
	maxWebhookBytes   = 4 << 20
	minSecretBytes    = 24
)

// Events returns up to 1,000 events that follow cursor, which is a NextCursor, an event ID,
// "latest", or "" for the oldest retained event. If the feed cannot continue without a gap,
// the error is an [*Error] with [notifier.CodeCursorExpired].
func (c *Client) Events(ctx context.Context, cursor string) (*notifier.EventPage, error) {
	return doJSON[notifier.EventPage](ctx, c, Request{Method: http.MethodGet, Path: "/v1/events?limit=1000&cursor=" + url.QueryEscape(cursor)})
}

// FollowEvents polls the feed from cursor and calls handle whenever the cursor advances, even
// if the page has no events. Store the page's NextCursor in the same transaction as its
// effects, and resume from it after a restart.
//
// FollowEvents returns when ctx ends, handle fails or [Client.Events] fails. The error is
// never nil.
func (c *Client) FollowEvents(ctx context.Context, cursor string, handle func(*notifier.EventPage) error) error {
	for {
		page, err := c.Events(ctx, cursor)
		if err != nil {
			return err
		}
		if page.NextCursor == "" {
			return errors.New("decode response: next_cursor is missing")
		}
		if page.NextCursor != cursor {
			cursor = page.NextCursor
			if err := handle(page); err != nil {
				return err
			}
		}
		if !page.HasMore {
			select {
			case <-time.After(eventPollInterval):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}

// EventWebhook is the body of an event webhook.
type EventWebhook struct {
	Tenant string           `json:"tenant"`
	Events []notifier.Event `json:"events"`
}

// VerifyEvents reads an event webhook. It fails unless the request was signed within five
// minutes of the current time with one of secrets. Pass two secrets during a rotation.
// Webhooks are delivered at least once, so deduplicate events by ID.
func VerifyEvents(r *http.Request, secrets ...string) (*EventWebhook, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxWebhookBytes))
	if err != nil {
		return nil, fmt.Errorf("read event webhook: %w", err)
	}
	err = errors.New("at least one secret is required")
	for _, secret := range secrets {
		if err = verifySignature(secret, r.Header, body); err == nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("verify event webhook: %w", err)
	}
	var hook EventWebhook
	if err := json.Unmarshal(body, &hook); err != nil {
		return nil, fmt.Errorf("decode event webhook: %w", err)
	}
	return &hook, nil
}

func verifySignature(secret string, header http.Header, body []byte) error {
	// The library accepts a key that is short enough to guess.
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil || len(key) < minSecretBytes {
		return fmt.Errorf("invalid secret: must be whsec_ followed by at least %d bytes in base64", minSecretBytes)
	}
	verifier, err := standardwebhooks.NewWebhookRaw(key)
	if err != nil {
		return err
	}
	return verifier.Verify(body, header)
}
