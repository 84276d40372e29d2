package simulate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestInbox_LiveActivity(t *testing.T) {
	t.Parallel()
	push := func(event string, timestamp int, status string) Entry {
		return Entry{Channel: channelAPNs, Account: "com.example.shop.push-type.liveactivity", Address: "token", CollapseID: "order-1",
			Text: fmt.Sprintf(`{"aps":{"timestamp":%d,"event":%q,"content-state":{"status":%q}}}`, timestamp, event, status)}
	}
	otherToken := push("update", 1, "b")
	otherToken.Address = "other"
	for name, tc := range map[string]struct {
		pushes []Entry
		want   string
	}{
		"newer update":         {[]Entry{push("update", 1, "a"), push("update", 2, "b")}, "update b"},
		"same second":          {[]Entry{push("update", 1, "a"), push("update", 1, "b")}, "update b"},
		"older update":         {[]Entry{push("update", 1, "a"), push("update", 3, "c"), push("update", 2, "b")}, "update c"},
		"update after the end": {[]Entry{push("end", 1, "a"), push("update", 2, "b")}, "end a"},
		"repeated start":       {[]Entry{push("start", 1, "a"), push("start", 1, "a")}, "start a, start a"},
		"two activities":       {[]Entry{push("update", 2, "a"), otherToken}, "update a, update b"},
	} {
		var messages []struct {
			Alerts   int
			Activity struct {
				Event string
				State struct{ Status string } `json:"content_state"`
			} `json:"live_activity"`
		}
		c := newControlClient(tc.pushes...)
		if err := json.Unmarshal(c.call(http.MethodGet, inboxURL).Body.Bytes(), &messages); err != nil {
			t.Fatal(err)
		}
		var shown []string
		for _, m := range messages {
			shown = append(shown, m.Activity.Event+" "+m.Activity.State.Status)
			if m.Alerts != 0 {
				t.Errorf("%s: got %d alerts from silent pushes", name, m.Alerts)
			}
		}
		if got := strings.Join(shown, ", "); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
		page := c.call(http.MethodGet, strings.TrimSuffix(inboxURL, "inbox")).Body.String()
		if got := strings.Count(page, "Live Activity"); got != len(messages) {
			t.Errorf("%s: the page shows %d activities, want %d", name, got, len(messages))
		}
	}
}
