package pushoptions

import (
	"slices"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// The events of a Live Activity.
const (
	EventStart  = "start"
	EventUpdate = "update"
	EventEnd    = "end"
)

// AttributesType is the option that only the start of a Live Activity needs.
const AttributesType = "attributes-type"

// https://developer.apple.com/documentation/activitykit/starting-and-updating-live-activities-with-activitykit-push-notifications
var liveActivity = Option{Name: LiveActivity, Type: Object, Doc: "Starts, updates or ends a Live Activity. Only `apns.yaml` can have it, and only with `title`, `body` and `sound`.", Fields: []Option{
	{Name: "event", Doc: "Required. What the push does.", Pattern: lazyregexp.New(`^(start|update|end)$`), Allowed: "start, update or end"},
	{Name: "content-state", Type: JSON, Doc: "Required. The properties of the app's `ContentState`. Swift reads a `Date` in it as seconds since 2001."},
	{Name: "stale-date", Type: Time, Doc: "When the device marks the state as outdated, in RFC 3339 or Unix seconds."},
	{Name: "dismissal-date", Type: Time, Doc: "When an ended activity leaves the lock screen. 0 removes it at once."},
	{Name: "relevance-score", Type: Number, Doc: "The rank among the app's activities."},
	{Name: AttributesType, Needs: "attributes", Doc: "Required for `start`. The name of the app's `ActivityAttributes` type."},
	{Name: "attributes", Type: JSON, Needs: AttributesType, Doc: "Required for `start`. The properties of that type."},
	{Name: "input-push-token", Type: Bit, Doc: "For `start`, makes iOS 18 and later issue a token for updates."},
}}

// CheckLiveActivity returns a problem if a device would drop the push, or a part of it, although Apple accepts it.
// options is the checked value of live_activity, and fields lists the template's fields that are set. The problem's
// path starts at the template's root.
func CheckLiveActivity(options map[string]any, fields []string) *Problem {
	for _, name := range fields {
		if !slices.Contains([]string{LiveActivity, "title", "body", "sound"}, name) {
			return &Problem{[]any{name}, "cannot be combined with live_activity, whose alert has only title, body and sound"}
		}
	}
	switch {
	case options["event"] == nil:
		return &Problem{[]any{LiveActivity}, "requires event: start, update or end"}
	case options["content-state"] == nil:
		return &Problem{[]any{LiveActivity}, "requires content-state, with the properties of the app's ContentState"}
	case options["event"] != EventStart:
		return nil
	case options[AttributesType] == nil:
		return &Problem{[]any{LiveActivity, "event"}, "start requires attributes-type and attributes"}
	case !slices.Contains(fields, "title") && !slices.Contains(fields, "body"):
		return &Problem{[]any{LiveActivity, "event"}, "start requires an alert: set title or body"}
	}
	return nil
}
