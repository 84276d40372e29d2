package apns

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/sideshow/apns2"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/provider/push"
	"github.com/notifier/notifier/internal/provider/pushoptions"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// activitySuffix follows the bundle ID in the topic of a Live Activity push.
const activitySuffix = ".push-type.liveactivity"

// activity is a stored Live Activity push.
type activity struct {
	// aps is the aps dictionary without its timestamp, which depends on the attempt.
	aps      json.RawMessage
	event    string
	hasAlert bool
}

// UnmarshalJSON decodes the aps dictionary that prepareActivity stored.
func (a *activity) UnmarshalJSON(aps []byte) error {
	var fields struct {
		Event string         `json:"event"`
		Alert *activityAlert `json:"alert"`
	}
	if err := json.Unmarshal(aps, &fields); err != nil {
		return err
	}
	if fields.Event == "" {
		return fmt.Errorf("the stored %s has no event", pushoptions.LiveActivity)
	}
	*a = activity{aps: slices.Clone(aps), event: fields.Event, hasAlert: fields.Alert != nil}
	return nil
}

// activityAlert is the alert of a Live Activity. Unlike an ordinary alert, it contains the sound.
type activityAlert struct {
	Title string `json:"title"`
	Body  string `json:"body"`
	Sound string `json:"sound,omitempty"`
}

// prepareActivity validates and encodes a message with live_activity. The content has no "payload", so that it
// cannot be sent as an alert.
func prepareActivity(m *push.Message, fields map[string]any) (notifier.Content, error) {
	aps := m.Options[pushoptions.LiveActivity]
	set := slices.DeleteFunc(slices.Sorted(maps.Keys(fields)), func(name string) bool { return fields[name] == nil || fields[name] == "" })
	if problem := pushoptions.CheckLiveActivity(aps, set); problem != nil {
		return nil, adapter.TemplateError(strictyaml.Path(problem.Path...), problem.Message, nil)
	}
	if m.Title != "" || m.Body != "" {
		aps["alert"] = activityAlert{Title: m.Title, Body: m.Body, Sound: m.Sound}
	}
	encoded, err := push.Encode(aps)
	if err != nil {
		return nil, adapter.TemplateError(pushoptions.LiveActivity, "cannot encode the payload as JSON", err)
	}
	a := activity{aps: encoded}
	if size := len(a.payload(time.Unix(pushoptions.MaxUnixTime, 0))); size > maxPayloadBytes {
		return nil, adapter.TooLarge(notifier.ChannelAPNs, "apns payload", size, maxPayloadBytes)
	}
	return fmt.Appendf(nil, `{"live_activity":%s}`, encoded), nil
}

// payload returns the request's body with the given timestamp.
func (a *activity) payload(timestamp time.Time) []byte {
	members := a.aps[len("{"):]
	return fmt.Appendf(nil, `{"aps":{"timestamp":%d,%s}`, timestamp.Unix(), members)
}

// timestamp returns the timestamp of an attempt at d. A device ignores a push that is older than the state it shows. An
// update therefore keeps its original time, so that it cannot overwrite a newer state. A start or an end must never be ignored.
func (a *activity) timestamp(d *notifier.Delivery, now time.Time) time.Time {
	if a.event != pushoptions.EventUpdate {
		// Updates have the ledger's time, and this node's clock may be behind it.
		return slices.MaxFunc([]time.Time{now, d.SendAt}, time.Time.Compare)
	}
	if d.RedriveOf != (notifier.DeliveryID{}) {
		return d.AcceptedAt // SendAt is the time of the redrive
	}
	return d.SendAt
}

// setHeaders turns the headers of an alert into those of a Live Activity push.
func (a *activity) setHeaders(n *apns2.Notification, d *notifier.Delivery) {
	n.Topic += activitySuffix
	n.PushType = apns2.PushTypeLiveActivity
	// Apple counts only pushes of high priority against the activity's hourly budget.
	if a.event == pushoptions.EventUpdate && !a.hasAlert && d.Lane.Priority != notifier.PriorityHigh {
		n.Priority = apns2.PriorityLow
	}
}

// confineResult keeps the failure of a Live Activity push from affecting the account's other pushes.
func (a *activity) confineResult(res *channels.Result, status int) {
	if res.Outcome == notifier.OutcomeInvalidAddress && a.event != pushoptions.EventStart {
		// Every activity's token expires within hours, which would look like a mass invalidation.
		res.Outcome = notifier.OutcomeRejected
		res.Routine = true
	}
	if res.Reason == notifier.ReasonBadCredentials && status == http.StatusBadRequest {
		res.AddressOnly = true // Apple rejected the topic with the suffix, and may still accept the bundle ID
	}
}
