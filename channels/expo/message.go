package expo

import (
	"cmp"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/push"
	"github.com/notifier/notifier/internal/text/spelling"
)

// maxTTL is the longest that FCM stores a message for an offline device.
const maxTTL = 28 * 24 * time.Hour

var errNotPush = errors.New("the stored content is not a push notification")

// message is the stored content with the fields of one attempt.
type message struct {
	To string `json:"to"`
	content
	TTL        int64  `json:"ttl"`
	Priority   string `json:"priority,omitempty"`
	CollapseID string `json:"collapseId,omitempty"`
	Tag        string `json:"tag,omitempty"`
}

// encodeRequest returns the request body for one attempt at d: a list of one message.
func encodeRequest(d *notifier.Delivery, now time.Time) ([]byte, error) {
	m := message{To: spelling.Trim(d.Address.Value)}
	m.Data = map[string]json.RawMessage{}
	if json.Unmarshal(d.Content, &m.content) != nil || m.Data == nil {
		return nil, errNotPush
	}
	if !m.isVisible() && m.Badge == nil && len(m.Data) == 0 {
		return nil, errNotPush
	}
	m.Data[idField] = json.RawMessage(strconv.Quote(notifier.UUID(d.EffectKey)))
	m.TTL = int64(min(max(d.ExpiresAt.Sub(now), 0), maxTTL) / time.Second)
	m.Priority = priority(d.Lane.Priority, m.isVisible())
	// A silent push gets no collapse ID, because FCM keeps only four of them for an offline device.
	if m.isVisible() {
		m.CollapseID = adapter.CollapseHeader(cmp.Or(d.CollapseID, d.EffectKey))
		m.Tag = m.CollapseID
	}
	return push.Encode([]message{m})
}

// priority returns Expo's priority. A visible bulk push has none, which means high on iOS and normal on Android, as it
// has through FCM.
func priority(p notifier.Priority, visible bool) string {
	switch {
	case adapter.IsUrgent(p, visible):
		return "high"
	case visible:
		return ""
	}
	return "normal"
}
