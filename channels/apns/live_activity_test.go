package apns

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

type object = map[string]any

// activityFields returns the fields of a complete Live Activity push, with the given options added or replaced.
func activityFields(event string, options object) object {
	live := object{"event": event, "content-state": object{"minutes": int64(5)}}
	fields := object{"live_activity": live}
	if event == "start" {
		fields["title"] = "Order 7"
		live["attributes-type"] = "Order"
		live["attributes"] = object{}
	}
	maps.Copy(live, options)
	return fields
}

func withField(fields object, name string, value any) object {
	fields[name] = value
	return fields
}

func TestPrepare_LiveActivity(t *testing.T) {
	t.Parallel()
	state := object{"courier": "", "eta": nil, "id": json.Number("18446744073709551615"), "items": object{}, "paid": false, "stops": []any{}}
	for name, tc := range map[string]struct {
		fields        object
		want, wantErr string
	}{
		"empty values": {
			fields: activityFields("update", object{"content-state": state}),
			want:   `{"live_activity":{"content-state":{"courier":"","eta":null,"id":18446744073709551615,"items":{},"paid":false,"stops":[]},"event":"update"}}`,
		},
		"start": {
			fields: withField(activityFields("start", object{"input-push-token": true}), "sound", "default"),
			want: `{"live_activity":{"alert":{"title":"Order 7","body":"","sound":"default"},"attributes":{},"attributes-type":"Order",` +
				`"content-state":{"minutes":5},"event":"start","input-push-token":1}}`,
		},
		"sound without an alert":   {fields: withField(activityFields("update", nil), "sound", "default"), want: `{"live_activity":{"content-state"`},
		"RFC 3339 date":            {fields: activityFields("update", object{"stale-date": "2026-11-03T09:00:00.5+01:00"}), want: `"stale-date":1793692800}`},
		"date with a fraction":     {fields: activityFields("update", object{"stale-date": 1793692800.5}), want: `"stale-date":1793692800}`},
		"date as digits":           {fields: activityFields("update", object{"stale-date": "1793692800"}), want: `"stale-date":1793692800}`},
		"date 0":                   {fields: activityFields("end", object{"dismissal-date": int64(0)}), want: `"dismissal-date":0,`},
		"omitted dates":            {fields: activityFields("end", object{"dismissal-date": "", "stale-date": nil}), want: `{"minutes":5},"event":"end"}`},
		"date in milliseconds":     {fields: activityFields("update", object{"stale-date": int64(1793692800000)}), wantErr: "not milliseconds"},
		"date without a zone":      {fields: activityFields("update", object{"stale-date": "2026-11-03T09:00:00"}), wantErr: "live_activity.stale-date"},
		"date that is NaN":         {fields: activityFields("update", object{"stale-date": "NaN"}), wantErr: "live_activity.stale-date"},
		"negative score":           {fields: activityFields("update", object{"relevance-score": -0.5}), wantErr: "not negative"},
		"timestamp":                {fields: activityFields("update", object{"timestamp": int64(1)}), wantErr: "unknown option"},
		"empty event":              {fields: activityFields("", nil), wantErr: "requires event"},
		"no option":                {fields: object{"live_activity": object{}}, wantErr: "requires event"},
		"empty state":              {fields: activityFields("end", object{"content-state": ""}), wantErr: "requires content-state"},
		"state as text":            {fields: activityFields("end", object{"content-state": `{"minutes":5}`}), wantErr: "must be a mapping"},
		"start without attributes": {fields: activityFields("update", object{"event": "start"}), wantErr: "requires attributes-type"},
		"start without an alert":   {fields: withField(activityFields("start", nil), "title", ""), wantErr: "requires an alert"},
		"badge":                    {fields: withField(activityFields("update", nil), "badge", int64(1)), wantErr: "cannot be combined"},
	} {
		got, err := Kind{}.Prepare(tc.fields)
		if !strings.Contains(string(got), tc.want) || (err != nil) != (tc.wantErr != "") || !strings.Contains(fmt.Sprint(err), tc.wantErr) {
			t.Errorf("%s: got %s, %v; want %s%s", name, got, err, tc.want, tc.wantErr)
		}
	}
}

func TestPrepare_LiveActivitySizeIncludesTimestamp(t *testing.T) {
	t.Parallel()
	const empty = `{"aps":{"timestamp":1793692800,"content-state":{"a":""},"event":"update"}}`
	for extra, fits := range map[int]bool{0: true, 1: false} {
		state := object{"a": strings.Repeat("x", maxPayloadBytes-len(empty)+extra)}
		if _, err := (Kind{}).Prepare(activityFields("update", object{"content-state": state})); (err == nil) != fits {
			t.Errorf("%d bytes over the limit: got %v", extra, err)
		}
	}
}

func TestActivity_Timestamp(t *testing.T) {
	t.Parallel()
	accepted, due, now := time.Unix(100, 0), time.Unix(200, 0), time.Unix(300, 0)
	retry := notifier.Delivery{AcceptedAt: accepted, SendAt: due}
	redrive := retry
	redrive.RedriveOf.Ordinal = 1
	for name, tc := range map[string]struct {
		event     string
		delivery  notifier.Delivery
		now, want time.Time
	}{
		"retried update":      {"update", retry, now, due},
		"redriven update":     {"update", redrive, now, accepted},
		"retried start":       {"start", retry, now, now},
		"retried end":         {"end", retry, now, now},
		"redriven end":        {"end", redrive, now, now},
		"end on a slow clock": {"end", retry, accepted, due},
	} {
		a := activity{event: tc.event}
		if got := a.timestamp(&tc.delivery, tc.now); !got.Equal(tc.want) {
			t.Errorf("%s: got %d, want %d", name, got.Unix(), tc.want.Unix())
		}
	}
}

func TestSender_LiveActivityRequest(t *testing.T) {
	t.Parallel()
	server := startRecordingServer(t, func(http.ResponseWriter, *http.Request) {})
	s := server.newSender(t)
	for i, tc := range []struct {
		fields       object
		priority     notifier.Priority
		wantPriority string
	}{
		{activityFields("update", nil), notifier.PriorityNormal, "5"},
		{activityFields("update", nil), notifier.PriorityHigh, "10"},
		{withField(activityFields("update", nil), "body", "Arriving"), notifier.PriorityNormal, "10"},
		{activityFields("start", nil), notifier.PriorityBulk, "10"},
		{activityFields("end", nil), notifier.PriorityNormal, "10"},
	} {
		d := newDelivery(t, tc.fields)
		d.SendAt = time.Unix(1764553976, 0)
		d.Lane.Priority = tc.priority
		if res := sendAttempt(t, s, d, 1); res.Outcome != notifier.OutcomeSent {
			t.Fatalf("%v: got %+v", tc.fields, res)
		}
		for name, want := range map[string]string{
			"Apns-Topic": "com.example.app.push-type.liveactivity", "Apns-Push-Type": "liveactivity",
			"Apns-Priority": tc.wantPriority, "Apns-Collapse-Id": "order-42",
		} {
			if got := server.requests[i].Header.Get(name); got != want {
				t.Errorf("%v: %s is %q, want %q", tc.fields, name, got, want)
			}
		}
	}
	if want := `{"aps":{"timestamp":1764553976,"content-state":{"minutes":5},"event":"update"}}`; server.bodies[0] != want {
		t.Errorf("got the body %s, want %s", server.bodies[0], want)
	}

	s.topicPushType = "voip"
	if res := sendAttempt(t, s, newDelivery(t, activityFields("end", nil)), 1); res.Reason != notifier.ReasonBadContent {
		t.Errorf("VoIP account: got %+v, want bad_content", res)
	}
}

func TestSender_LiveActivityFailures(t *testing.T) {
	t.Parallel()
	type result struct {
		outcome              notifier.Outcome
		routine, addressOnly bool
	}
	alert := object{"title": "Hello"}
	for name, tc := range map[string]struct {
		fields object
		status int
		reason string
		want   result
	}{
		"update after a dismissal": {activityFields("update", nil), 410, "ExpiredToken", result{outcome: notifier.OutcomeRejected, routine: true}},
		"end after a dismissal":    {activityFields("end", nil), 410, "Unregistered", result{outcome: notifier.OutcomeRejected, routine: true}},
		"start after an uninstall": {activityFields("start", nil), 410, "Unregistered", result{outcome: notifier.OutcomeInvalidAddress}},
		"alert after an uninstall": {alert, 410, "Unregistered", result{outcome: notifier.OutcomeInvalidAddress}},
		"update to a device token": {activityFields("update", nil), 400, "DeviceTokenNotForTopic", result{outcome: notifier.OutcomeRejected}},
		"activity's topic":         {activityFields("update", nil), 400, "TopicDisallowed", result{outcome: notifier.OutcomeNotSent, addressOnly: true}},
		"alert's topic":            {alert, 400, "TopicDisallowed", result{outcome: notifier.OutcomeNotSent}},
		"revoked key":              {activityFields("update", nil), 403, "InvalidProviderToken", result{outcome: notifier.OutcomeNotSent}},
	} {
		server := startRecordingServer(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.status)
			fmt.Fprintf(w, `{"reason":%q}`, tc.reason)
		})
		res := sendAttempt(t, server.newSender(t), newDelivery(t, tc.fields), 1)
		if got := (result{res.Outcome, res.Routine, res.AddressOnly}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
