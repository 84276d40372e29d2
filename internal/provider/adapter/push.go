package adapter

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"

	"github.com/notifier/notifier"
)

// TopicBytes is the length of a WebPushTopic, and the most that RFC 8030 section 5.4 allows.
const TopicBytes = 32

// WebPushTopic returns the value of a browser push's Topic header: a base64url hash of the collapse ID. Hashing
// hides the ID from the push service, and satisfies Apple's requirement that the value be valid base64.
func WebPushTopic(d *notifier.Delivery) string {
	sum := sha256.Sum256([]byte(cmp.Or(d.CollapseID, d.EffectKey)))
	return base64.RawURLEncoding.EncodeToString(sum[:TopicBytes*6/8])
}

// IsUrgent reports whether a push should wake a sleeping phone. A silent push does so only with high priority,
// because Google deprioritizes apps whose urgent messages display nothing.
func IsUrgent(p notifier.Priority, visible bool) bool {
	return p == notifier.PriorityHigh || visible && p != notifier.PriorityBulk
}

// WebPushUrgency returns the value of a browser push's Urgency header (RFC 8030 section 5.3).
func WebPushUrgency(p notifier.Priority, visible bool) string {
	switch {
	case IsUrgent(p, visible):
		return "high"
	case p == notifier.PriorityBulk:
		return "low"
	}
	return "normal"
}

// ExpoTokenAdvice explains the rejection of an Expo push token by another push channel.
const ExpoTokenAdvice = "this is an Expo push token, which only Expo's service accepts; send it as expo"
