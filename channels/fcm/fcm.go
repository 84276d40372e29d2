// Package fcm sends push notifications to Android devices, browsers and Apple
// devices through the Firebase Cloud Messaging HTTP v1 API.
//
// It uses the Firebase Admin SDK, which normally retries up to four times after a
// network error or a 503. A custom transport prevents those retries, and outcomes
// are derived from the actual HTTP response rather than the SDK's error.
//
// FCM does not deduplicate requests. Every attempt at a delivery has the same
// data.notifier_id and tag, so a duplicate replaces the original on the device.
package fcm

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/spelling"
)

// Kind implements [channels.Kind] for FCM.
type Kind struct{}

// Channel returns the channel's name.
func (Kind) Channel() notifier.Channel { return notifier.ChannelFCM }

// SendTimeout returns the default timeout for one attempt.
func (Kind) SendTimeout() time.Duration { return channeltable.Rows[notifier.ChannelFCM].SendTimeout }

// maxTokenBytes limits a registration token. Google specifies no length or
// alphabet; typical tokens have 140 to 200 bytes.
const maxTokenBytes = 4096

// CheckAddress accepts a registration token or installation ID in printable ASCII
// without spaces.
func (Kind) CheckAddress(a notifier.Address) error {
	switch token := spelling.Trim(a.Value); {
	case token == "":
		return adapter.InvalidField("token", "a registration token is required")
	case len(token) > maxTokenBytes:
		return adapter.InvalidField("token", fmt.Sprintf("the registration token has %d bytes; at most %d are allowed", len(token), maxTokenBytes))
	case !adapter.IsVisibleASCII(token):
		return adapter.InvalidField("token", "the registration token must be printable ASCII without spaces")
	case a.Secret != "":
		return adapter.InvalidField("secret", "must be omitted for a device token")
	}
	return nil
}
