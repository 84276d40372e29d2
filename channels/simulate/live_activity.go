package simulate

import (
	"encoding/json"
	"strings"
)

// activityPush is the part of a Live Activity push that decides what a device shows.
type activityPush struct {
	Event        string          `json:"event"`
	Timestamp    int64           `json:"timestamp"`
	ContentState json.RawMessage `json:"content-state"`
	Alert        json.RawMessage `json:"alert"`
}

// parseActivityPush returns the Live Activity push of e. It returns nil for other entries, and for those without content.
func parseActivityPush(e *Entry) *activityPush {
	if e.Channel != channelAPNs || !strings.HasSuffix(e.Account, topicSuffixes["liveactivity"]) {
		return nil
	}
	var payload struct {
		APS *activityPush `json:"aps"`
	}
	if json.Unmarshal([]byte(e.Text), &payload) != nil {
		return nil
	}
	return payload.APS
}

// activity is a Live Activity on a device.
type activity struct {
	// index is the activity's position in the inbox.
	index int
	shown *activityPush
}

// applies reports whether the device applies p. Like iOS, it ignores a push that is older than the state it shows,
// and every push after the end.
func (a activity) applies(p *activityPush) bool {
	return a.shown.Event != "end" && p.Timestamp >= a.shown.Timestamp
}

// activityState is the current state of a Live Activity in the HTTP inbox.
type activityState struct {
	Event        string          `json:"event"`
	ContentState json.RawMessage `json:"content_state"`
}
