// Package apns sends push notifications through the Apple Push Notification
// service, using token authentication.
//
// APNs does not deduplicate requests. Every attempt at a delivery has the same
// apns-id and, for alerts, the same apns-collapse-id, so a duplicate replaces the
// original on the device.
package apns

import (
	"encoding/hex"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/spelling"
)

// Kind implements [channels.Kind] for APNs.
type Kind struct{}

// Channel returns the channel's name.
func (Kind) Channel() notifier.Channel { return notifier.ChannelAPNs }

// SendTimeout returns the default timeout for one attempt.
func (Kind) SendTimeout() time.Duration { return channeltable.Rows[notifier.ChannelAPNs].SendTimeout }

// maxTokenBytes limits the decoded device token. Apple specifies no length; tokens
// of 32 and 80 bytes are in use.
const maxTokenBytes = 256

// CheckAddress checks that the address is a hex-encoded device token.
func (Kind) CheckAddress(a notifier.Address) error {
	if _, isExpo := spelling.ExpoToken(a.Value); isExpo {
		return adapter.InvalidField("token", adapter.ExpoTokenAdvice)
	}
	switch b, err := hex.AppendDecode(make([]byte, 0, maxTokenBytes), []byte(spelling.DeviceToken(a.Value))); {
	case a.Value == "":
		return adapter.InvalidField("token", "a device token is required")
	case err != nil:
		return adapter.InvalidField("token", "the device token must be an even number of hexadecimal digits")
	case len(b) > maxTokenBytes:
		return adapter.InvalidField("token", fmt.Sprintf("the device token has %d bytes; at most %d are allowed", len(b), maxTokenBytes))
	case a.Secret != "":
		return adapter.InvalidField("secret", "must be omitted for a device token")
	}
	return nil
}
