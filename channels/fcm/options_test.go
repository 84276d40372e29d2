package fcm

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"firebase.google.com/go/v4/messaging"
	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func TestOptions_ReachFirebaseMessage(t *testing.T) {
	type object = map[string]any
	fields := object{"title": "T", "body": "B",
		"android":     object{"channel_id": "orders", "color": "#0b5cad", "icon": "", "body_loc_key": "K", "body_loc_args": []any{"42"}},
		"apns":        object{"thread-id": "t", "mutable-content": true, "relevance-score": 0.5},
		"webpush":     object{"actions": []any{object{"action": "a", "title": "A"}}},
		"fcm_options": object{"analytics_label": "l"},
	}
	content, err := Kind{}.Prepare(fields)
	if err != nil {
		t.Fatal(err)
	}
	m, err := buildAttemptMessage(&notifier.Delivery{Content: content, CollapseID: "c"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	want := []any{
		&messaging.Notification{},
		&messaging.AndroidNotification{Title: "T", Tag: "c", ChannelID: "orders", Color: "#0b5cad", BodyLocKey: "K", BodyLocArgs: []string{"42"}},
		&messaging.Aps{Alert: &messaging.ApsAlert{Title: "T", Body: "B"}, ThreadID: "t", MutableContent: true, CustomData: object{"relevance-score": 0.5}},
		&messaging.WebpushNotification{Title: "T", Body: "B", Tag: "c", Actions: []*messaging.WebpushNotificationAction{{Action: "a", Title: "A"}}},
		&messaging.FCMOptions{AnalyticsLabel: "l"},
	}
	if diff := cmp.Diff(want, []any{m.Notification, m.Android.Notification, m.APNS.Payload.Aps, m.Webpush.Notification, m.FCMOptions}); diff != "" {
		t.Errorf("message (-want +got):\n%s", diff)
	}

	for want, options := range map[string]object{"at most 4096": {"icon": strings.Repeat("x", maxPayloadBytes)}, "unknown option": {"tag": "x"}} {
		fields["android"] = options
		if _, err := (Kind{}).Prepare(fields); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

func TestOptions_SurviveTheSDK(t *testing.T) {
	type object = map[string]any
	content, err := Kind{}.Prepare(object{"title": "T", "sound": "shared",
		"android": object{"sound": "ding", "sticky": true, "visibility": "SECRET", "notification_priority": "PRIORITY_MAX"},
		"apns":    object{"sound": object{"name": "alarm.caf", "critical": true, "volume": int64(0)}},
		"webpush": object{"badge": "/b.png", "renotify": true},
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := buildAttemptMessage(&notifier.Delivery{Content: content, CollapseID: "c"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(m)
	for _, want := range []string{`"sound":"ding"`, `"sticky":true`, `"visibility":"SECRET"`, `"notification_priority":"PRIORITY_MAX"`,
		`"sound":{"critical":1,"name":"alarm.caf","volume":0}`, `"badge":"/b.png"`, `"renotify":true`} {
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("got %s, %v, want it to contain %s", got, err, want)
		}
	}
}
