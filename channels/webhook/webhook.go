// Package webhook posts JSON signed according to version 1 of Standard Webhooks
// (https://www.standardwebhooks.com).
//
// Every attempt at a delivery has the same body, webhook-id and Idempotency-Key,
// so receivers can detect duplicates. The timestamp and signature are generated
// for each attempt.
//
// Webhook URLs are untrusted. They must use https, on any port, and contain no
// credentials. Redirects are not followed, and every connection must be to a
// public IP address. An account with allow_private may also use http and private
// addresses.
package webhook

import (
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/plainjson"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/spelling"
)

const (
	maxURLBytes = 2048
	// maxBodyBytes limits the size of a webhook body. It is about three times the maximum
	// that the Standard Webhooks specification recommends.
	maxBodyBytes = 64 << 10
)

// Kind implements [channels.Kind] for webhooks.
type Kind struct{}

// Channel returns the channel's name.
func (Kind) Channel() notifier.Channel { return notifier.ChannelWebhook }

// SendTimeout returns the default timeout for one attempt.
func (Kind) SendTimeout() time.Duration {
	return channeltable.Rows[notifier.ChannelWebhook].SendTimeout
}

// CheckAddress accepts an absolute http or https URL. Sender.Send rejects http
// unless the account sets AllowPrivate.
func (Kind) CheckAddress(a notifier.Address) error {
	address := spelling.URL(a.Value)
	if address == "" {
		return adapter.InvalidField("url", "a URL is required")
	}
	if len(address) > maxURLBytes {
		return adapter.InvalidField("url", fmt.Sprintf("the URL has %d bytes; at most %d are allowed", len(address), maxURLBytes))
	}
	if !adapter.IsVisibleASCII(address) {
		return adapter.InvalidField("url", "the URL must be printable ASCII after the host: percent-encode other characters")
	}
	u, err := serverurl.ParseHTTP(address)
	switch {
	case errors.Is(err, serverurl.ErrNotHTTP):
		return adapter.InvalidField("url", "must be an http or https URL such as https://example.com/hook")
	case u.User != nil:
		return adapter.InvalidField("url", "the URL must not contain a username or password")
	case u.Fragment != "":
		return adapter.InvalidField("url", "the URL must not contain a fragment")
	case err != nil:
		return adapter.InvalidField("url", err.Error())
	}
	return nil
}

// Prepare encodes the only template field, body, as the exact JSON that is signed
// and sent.
func (Kind) Prepare(fields map[string]any) (notifier.Content, error) {
	for name := range fields {
		if name != "body" {
			return nil, adapter.TemplateError(name, "unknown webhook field: only body is allowed", nil)
		}
	}
	body, ok := fields["body"]
	if !ok || body == nil {
		return nil, adapter.TemplateError("body", "a webhook body is required", nil)
	}
	content, err := plainjson.Marshal(body)
	if err != nil {
		return nil, adapter.TemplateError("body", "cannot be encoded as JSON", err)
	}
	if len(content) > maxBodyBytes {
		return nil, adapter.TooLarge(notifier.ChannelWebhook, "webhook's body", len(content), maxBodyBytes)
	}
	return content, nil
}
