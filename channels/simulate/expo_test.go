package simulate

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"
)

const testExpoToken = `"to": "ExponentPushToken[a]"`

func TestExpo_Validation(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{` + testExpoToken + `, "title": "Hi"}`:      "200",
		`[{` + testExpoToken + `, "data": {"n": 1}}]`: "200",
		`{"to": "abcd"}`:                             "200 DeviceNotRegistered",
		`{"title": "Hi"}`:                            "400 VALIDATION_ERROR",
		`{` + testExpoToken + `, "titel": "Hi"}`:     "400 VALIDATION_ERROR",
		`{` + testExpoToken + `, "badge": -1}`:       "400 VALIDATION_ERROR",
		`{` + testExpoToken + `, "priority": "low"}`: "400 VALIDATION_ERROR",
		`{` + testExpoToken + `, "collapseId": "` + strings.Repeat("x", 65) + `"}`: "400 VALIDATION_ERROR",
	} {
		e, a := new(expoServer).handleRequest(&push{method: http.MethodPost, path: expoSendPath, body: []byte(body)}, nil, time.Now())
		if a.String() != want || e.TookEffect != (want == "200") {
			t.Errorf("%s: got %s, delivered %t; want %s", body, a, e.TookEffect, want)
		}
	}
}

func TestExpo_Receipts(t *testing.T) {
	t.Parallel()
	sent := time.Now()
	late := &Fault{Channel: channelExpo, Kind: FaultReceipt, Reason: "DeviceNotRegistered", Delay: time.Minute}
	for _, tt := range []struct {
		name, body string
		fault      *Fault
		age        time.Duration
		want       string
	}{
		{name: "oversized", body: strings.Repeat("x", maxExpoPayload), want: "MessageTooBig"},
		{name: "before the delay", fault: late, age: time.Second, want: `{"data":{}}`},
		{name: "after the delay", fault: late, age: time.Minute, want: "DeviceNotRegistered"},
	} {
		s := new(expoServer)
		e, a := s.handlePush(&push{body: []byte(`{` + testExpoToken + `, "body": "` + tt.body + `"}`), fault: tt.fault}, sent)
		var ticket struct{ Data expoReport }
		if err := json.Unmarshal(a.payload, &ticket); err != nil || ticket.Data.Status != "ok" || e.TookEffect {
			t.Fatalf("%s: got %s, delivered %t; want a ticket without a delivery", tt.name, a.payload, e.TookEffect)
		}
		if got := s.listReceipts([]byte(`{"ids": ["`+ticket.Data.ID+`"]}`), sent.Add(tt.age)).payload; !strings.Contains(string(got), tt.want) {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
