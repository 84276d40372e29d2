package expo

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

type fields = map[string]any

func TestCheckAddress(t *testing.T) {
	t.Parallel()
	for token, valid := range map[string]bool{
		"ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]": true,
		" ExpoPushToken[a-b_c] ":                    true,
		"0a1b2c3d-0000-4000-8000-000000000001":      true,
		"":                                          false,
		"ExponentPushToken[]":                       false,
		"ExponentPushToken[a b]":                    false,
		"ExponentPushToken[abc":                     false,
		strings.Repeat("ab", 32):                    false,
	} {
		if err := (Kind{}).CheckAddress(notifier.Address{Value: token}); (err == nil) != valid {
			t.Errorf("%q: got %v, want valid = %t", token, err, valid)
		}
	}
}

func TestEncodeRequest(t *testing.T) {
	t.Parallel()
	const collapse = `"collapseId":"order-42","tag":"order-42"`
	now := time.Now()
	for _, tt := range []struct {
		name     string
		fields   fields
		priority notifier.Priority
		expires  time.Duration
		want     string // ID stands for notifier_id
	}{
		{"visible", fields{"title": "<Hi>", "sound": "default", "badge": 0, "url": "/a", "image": "https://a.example/i", "data": fields{"n": int64(1<<53 + 1)}},
			notifier.PriorityNormal, time.Hour,
			`"title":"<Hi>","sound":"default","badge":0,"richContent":{"image":"https://a.example/i"},"data":{"n":9007199254740993,ID,"url":"/a"},` +
				`"mutableContent":true,"ttl":3600,"priority":"high",` + collapse},
		{"bulk, for a year", fields{"body": "Hi"}, notifier.PriorityBulk, 365 * 24 * time.Hour, `"body":"Hi","data":{ID},"ttl":2419200,` + collapse},
		{"silent, expired", fields{"data": fields{"a": true}}, notifier.PriorityNormal, -time.Second,
			`"data":{"a":true,ID},"contentAvailable":true,"ttl":0,"priority":"normal"`},
		{"urgent badge", fields{"badge": 3}, notifier.PriorityHigh, time.Second, `"badge":3,"data":{ID},"ttl":1,"priority":"high"`},
		{"options", fields{
			"title": "Hi", "sound": "default", "android": fields{"channel_id": "c", "icon": "i", "color": "#000000"},
			"apns": fields{"thread-id": "t", "category": "k", "interruption-level": "critical", "relevance-score": 0.0, "content-available": true,
				"sound": fields{"name": "alarm", "critical": true, "volume": 0.0}},
		}, notifier.PriorityNormal, time.Second,
			`"title":"Hi","sound":{"name":"alarm","critical":true,"volume":0},"data":{ID},"contentAvailable":true,"threadId":"t","categoryId":"k",` +
				`"interruptionLevel":"critical","relevanceScore":0,"channelId":"c","icon":"i","ttl":1,"priority":"high",` + collapse},
	} {
		content, err := Kind{}.Prepare(tt.fields)
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		d := &notifier.Delivery{
			Address: notifier.Address{Value: " ExpoPushToken[a]"}, Content: content, Lane: notifier.Lane{Priority: tt.priority},
			CollapseID: "order-42", EffectKey: notifier.Child("key"), ExpiresAt: now.Add(tt.expires),
		}
		want := `[{"to":"ExpoPushToken[a]",` + strings.Replace(tt.want, "ID", `"notifier_id":"`+notifier.UUID(d.EffectKey)+`"`, 1) + `}]`
		if got, err := encodeRequest(d, now); err != nil || string(got) != want {
			t.Errorf("%s: %v\n got %s\nwant %s", tt.name, err, got, want)
		}
	}
}

func TestEncodeRequest_CorruptContent(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "null", "{}", `{"title": "Hi", "data": null}`, `{"title": 7}`} {
		if _, err := encodeRequest(&notifier.Delivery{Content: notifier.Content(content)}, time.Now()); err == nil {
			t.Errorf("%q was accepted", content)
		}
	}
}

func TestPrepare_Errors(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("x", maxContentBytes-len(`{"body":""}`))
	if _, err := (Kind{}).Prepare(fields{"body": longest}); err != nil {
		t.Errorf("at the size limit: %v", err)
	}
	for name, tt := range map[string]struct {
		fields fields
		want   notifier.Code
	}{
		"too large":         {fields{"body": longest + "x"}, notifier.CodePayloadTooLarge},
		"empty":             {fields{}, notifier.CodeTemplateFailed},
		"silent with sound": {fields{"badge": 1, "sound": "default"}, notifier.CodeTemplateFailed},
		"two links":         {fields{"title": "Hi", "url": "/a", "data": fields{"url": "/b"}}, notifier.CodeTemplateFailed},
		"reserved key":      {fields{"data": fields{"notifier_id": "a"}}, notifier.CodeTemplateFailed},
	} {
		_, err := Kind{}.Prepare(tt.fields)
		if e, ok := errors.AsType[*notifier.Error](err); !ok || e.Code != tt.want {
			t.Errorf("%s: got %v, want %s", name, err, tt.want)
		}
	}
}

// Only a ticket proves that Expo accepted a push, or that it did not.
func TestClassifyResponse_UnexpectedBodies(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		``, `OK`, `{}`, `{"data": []}`, `{"data": [null]}`, `{"data": [{"status": "ok"}]}`, `{"data": [{"status": "error"}]}`,
		`{"data": [{"status": "queued", "id": "a", "details": {"error": "MessageRateExceeded"}}]}`,
		`{"data": [{"status": "ok", "id": "a"}, {"status": "ok", "id": "b"}]}`,
		`{"errors": [{"code": "DeviceNotRegistered"}]}`,
	} {
		if got, _ := classifyResponse(&channels.Answer{Status: 200, Body: []byte(body)}, time.Now()); got.Outcome != notifier.OutcomeUnknown {
			t.Errorf("%s: got %+v, want unknown", body, got)
		}
	}
}
