package fcm

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math/big"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"firebase.google.com/go/v4/messaging"
	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/adapter"
)

func TestTag(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{"order-42": "order-42", "two words": "two words", strings.Repeat("x", 63): strings.Repeat("x", 63)} {
		if got := collapseTag(&notifier.Delivery{CollapseID: in, EffectKey: "effect"}); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
	long := strings.Repeat("x", 64)
	sum := sha256.Sum256([]byte(long))
	// The last ID equals another ID's hash, and must still not collide with it.
	seen := map[string]string{}
	for _, in := range []string{long, long + "y", " order-42", "order-42 ", "commande-é", "a\r\nb", "a\x00", "\x7f", "語", " ", hex.EncodeToString(sum[:])} {
		got := collapseTag(&notifier.Delivery{CollapseID: in})
		if other, taken := seen[got]; taken || len(got) != maxTagBytes {
			t.Errorf("%q: got %q, which is %q's too", in, got, other)
		}
		seen[got] = in
	}
}

var (
	legalTag   = regexp.MustCompile(`^[\x20-\x7e]{1,64}$`)
	legalTopic = regexp.MustCompile(`^[A-Za-z0-9_-]{32}$`) // RFC 8030 section 5.4, and valid base64 for Apple
)

// checkTagAndTopic checks that the tag and topic of a collapse ID are valid.
func checkTagAndTopic(t *testing.T, s string) (tagged, topical string) {
	t.Helper()
	d := &notifier.Delivery{CollapseID: s, EffectKey: strings.Repeat("0", 64)}
	tagged, topical = collapseTag(d), adapter.WebPushTopic(d)
	if !legalTag.MatchString(tagged) || strings.TrimSpace(tagged) != tagged {
		t.Fatalf("%q: the tag %q is not a legal header", s, tagged)
	}
	if !legalTopic.MatchString(topical) {
		t.Fatalf("%q: %q is not a legal topic", s, topical)
	}
	if collapseTag(d) != tagged || adapter.WebPushTopic(d) != topical {
		t.Fatalf("%q: not the same the second time", s)
	}
	var wire bytes.Buffer
	if err := (http.Header{"Apns-Collapse-Id": {tagged}}).Write(&wire); err != nil || wire.String() != "Apns-Collapse-Id: "+tagged+"\r\n" {
		t.Fatalf("%q: the tag %q arrived as %q", s, tagged, wire.String())
	}
	return tagged, topical
}

// Any collapse ID yields valid, stable and distinct IDs.
func FuzzTag(f *testing.F) {
	for _, s := range []string{"", "order-42", "語", "a\r\nb", " x", strings.Repeat("é", 40), "\xff\xfe", strings.Repeat("x", 65)} {
		f.Add(s, s+"x")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		tagA, topicA := checkTagAndTopic(t, a)
		tagB, topicB := checkTagAndTopic(t, b)
		if a != b && a != "" && b != "" && (tagA == tagB || topicA == topicB) {
			t.Fatalf("%q and %q: %q, %q and %q, %q", a, b, tagA, topicA, tagB, topicB)
		}
	})
}

// TestTag_AnyText applies FuzzTag's checks to random input in ordinary test runs.
func TestTag_AnyText(t *testing.T) {
	t.Parallel()
	tags, topics := map[string]string{}, map[string]string{}
	for range 3000 {
		n, err := rand.Int(rand.Reader, big.NewInt(90))
		if err != nil {
			t.Fatal(err)
		}
		raw := make([]byte, n.Int64()+1)
		_, _ = rand.Read(raw)
		s := strings.ToValidUTF8(string(raw), "語")
		if raw[0]%2 == 0 {
			s = hex.EncodeToString(raw)
		}
		tagged, topical := checkTagAndTopic(t, s)
		if other, taken := tags[tagged]; taken && other != s {
			t.Fatalf("%q and %q have the tag %q", s, other, tagged)
		}
		if other, taken := topics[topical]; taken && other != s {
			t.Fatalf("%q and %q have the topic %q", s, other, topical)
		}
		tags[tagged], topics[topical] = s, s
	}
}

func TestAttemptMessage(t *testing.T) {
	t.Parallel()
	now := time.Unix(1764553976, 500)
	d := &notifier.Delivery{Type: "order_shipped", Address: notifier.Address{Value: "device"}, CollapseID: "order-42", EffectKey: notifier.EffectKey("t", "k", "fcm", "device"),
		ExpiresAt: time.Unix(1764557576, 0), Lane: notifier.Lane{Priority: notifier.PriorityNormal}}
	shown := mustPrepare(t, map[string]any{"title": "T"})
	unseen := mustPrepare(t, map[string]any{"data": map[string]any{"a": "1"}})
	id := `"notifier_id":"` + notifier.UUID(d.EffectKey) + `"`
	for _, test := range []struct {
		name     string
		content  notifier.Content
		priority notifier.Priority
		expires  time.Time
		want     string
	}{
		{"shown", shown, notifier.PriorityNormal, d.ExpiresAt,
			`{"data":{` + id + `},"notification":{"title":"T"},"android":{"ttl":"3599s","priority":"high","notification":{"tag":"order-42"}},` +
				`"webpush":{"headers":{"TTL":"3599","Topic":"O_ixV8Qjju_lrkpm7Kgca4h9Tc7bWN1n","Urgency":"high"},"notification":{"tag":"order-42"}},` +
				`"apns":{"headers":{"apns-collapse-id":"order-42","apns-expiration":"1764557576","apns-priority":"10","apns-push-type":"alert"}},"token":"device"}`},
		{"bulk, for longer than FCM keeps it", shown, notifier.PriorityBulk, now.AddDate(1, 0, 0),
			`{"data":{` + id + `},"notification":{"title":"T"},"android":{"ttl":"2419200s","priority":"normal","notification":{"tag":"order-42"}},` +
				`"webpush":{"headers":{"TTL":"2419200","Topic":"O_ixV8Qjju_lrkpm7Kgca4h9Tc7bWN1n","Urgency":"low"},"notification":{"tag":"order-42"}},` +
				`"apns":{"headers":{"apns-collapse-id":"order-42","apns-expiration":"1796089976","apns-priority":"10","apns-push-type":"alert"}},"token":"device"}`},
		{"unseen, expired and high", unseen, notifier.PriorityHigh, time.Time{},
			`{"data":{"a":"1",` + id + `},"android":{"ttl":"0s","priority":"high"},"webpush":{"headers":{"TTL":"0","Urgency":"high"}},` +
				`"apns":{"headers":{"apns-expiration":"0","apns-priority":"5","apns-push-type":"background"},"payload":{"aps":{"content-available":1}}},"token":"device"}`},
		{"a badge alone", mustPrepare(t, map[string]any{"badge": 0}), notifier.PriorityNormal, d.ExpiresAt,
			`{"data":{"badge":"0",` + id + `},"android":{"ttl":"3599s","priority":"normal"},"webpush":{"headers":{"TTL":"3599","Urgency":"normal"}},` +
				`"apns":{"headers":{"apns-expiration":"1764557576","apns-priority":"10","apns-push-type":"alert"},"payload":{"aps":{"badge":0,"content-available":1}}},"token":"device"}`},
	} {
		d := *d
		d.Content, d.Lane.Priority, d.ExpiresAt = test.content, test.priority, test.expires
		m, err := buildAttemptMessage(&d, now)
		if err != nil {
			t.Fatal(err)
		}
		got, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(test.want, string(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
		again, err := json.Marshal(mustMessage(t, &d, now))
		if err != nil || !bytes.Equal(got, again) {
			t.Errorf("%s: the same attempt gave other bytes", test.name)
		}
	}
	for _, broken := range []string{``, `{}`, `[]`, `{"notification":7}`, `{"push_type":"alert","payload":{}}`} {
		d.Content = notifier.Content(broken)
		if _, err := buildAttemptMessage(d, now); err == nil {
			t.Errorf("%s passed for a push", broken)
		}
	}
}

// Installation IDs and tokens go in different fields. FCM rejects an ID in the token field as an
// invalid token, which would suppress the device.
func TestAttemptMessage_Target(t *testing.T) {
	t.Parallel()
	for address, isID := range map[string]bool{
		"fGh_12345678-abcdefghi":                                   true,
		" cAaaaaaaaaaaaaaaaaaaaa ":                                 true,  // with pasted spaces
		"fGh_12345678-abcdefghi:APA91b" + strings.Repeat("x", 134): false, // a token starts with the ID
		"APA91b" + strings.Repeat("x", 134):                        false, // a legacy token does not
		"gGh_12345678-abcdefghi":                                   false, // an ID starts with c, d, e or f
		"fGh_12345678-abcdefgh":                                    false, // too short
		"fGh_12345678-abcdefgh.":                                   false,
	} {
		m := mustMessage(t, &notifier.Delivery{Content: mustPrepare(t, map[string]any{"title": "T"}), Address: notifier.Address{Value: address}}, time.Now())
		b, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		var sent struct{ FID, Token string }
		if err := json.Unmarshal(b, &sent); err != nil {
			t.Fatal(err)
		}
		want := struct{ FID, Token string }{Token: address}
		if isID {
			want = struct{ FID, Token string }{FID: strings.TrimSpace(address)}
		}
		if sent != want {
			t.Errorf("%q: got %+v, want %+v", address, sent, want)
		}
	}
}

// The size check at acceptance omits the Web Push tag, so adding the tag must not exceed FCM's limit.
func TestAttemptMessage_NearTheLimit(t *testing.T) {
	t.Parallel()
	for size, tagged := range map[int]bool{100: true, 3800: false} {
		m := mustMessage(t, &notifier.Delivery{Content: mustPrepare(t, map[string]any{"body": strings.Repeat("x", size)})}, time.Now())
		if (m.Webpush.Notification != nil) != tagged {
			t.Errorf("a body of %d bytes: got %+v, want a tag for browsers: %v", size, m.Webpush.Notification, tagged)
		}
	}
}

func mustMessage(t *testing.T, d *notifier.Delivery, now time.Time) *messaging.Message {
	t.Helper()
	m, err := buildAttemptMessage(d, now)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func mustPrepare(t *testing.T, fields map[string]any) notifier.Content {
	t.Helper()
	c, err := Kind{}.Prepare(fields)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Google keeps four topics for an offline browser, so only a policy's collapse ID may become one.
func TestSetWebPushFields_NoTopicByDefault(t *testing.T) {
	t.Parallel()
	effect := notifier.EffectKey("t", "k", "fcm", "device")
	for _, id := range []string{"", effect} {
		m := &messaging.Message{Notification: &messaging.Notification{Title: "T"}}
		setWebPushFields(m, &notifier.Delivery{CollapseID: id, EffectKey: effect}, time.Hour)
		if topic, ok := m.Webpush.Headers["Topic"]; ok || m.Webpush.Notification.Tag == "" {
			t.Errorf("collapse ID %q: got the topic %q and the tag %q, want only a tag", id, topic, m.Webpush.Notification.Tag)
		}
	}
}

func TestMessage_ClickTarget(t *testing.T) {
	t.Parallel()
	for link, want := range map[string]string{
		"https://app.example":                   "https://app.example",
		"https://app.example/#/orders/42":       "https://app.example/#/orders/42",
		"https://app.example?a=1#top":           "https://app.example?a=1#top",
		"https://app.example/a%20b?off=50%#top": "https://app.example/a%20b?off=50%#top",
		"https://app.example#/orders/42":        "https://app.example/#/orders/42",
		"https://app.example:8443#top":          "https://app.example:8443/#top",
		"https://app.example#/faq#returns":      "https://app.example/#/faq#returns",
		"https://app.example/sale/50%-off":      "",
		"shop://orders/42":                      "",
	} {
		for _, fields := range []map[string]any{{"url": link, "title": "Visible"}, {"url": link, "badge": 1}} {
			content, err := Kind{}.Prepare(fields)
			if err != nil {
				t.Fatal(err)
			}
			m, err := buildAttemptMessage(&notifier.Delivery{Content: content}, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			var got string
			if m.Webpush.FCMOptions != nil {
				got = m.Webpush.FCMOptions.Link
			}
			if got != want || m.Data["url"] != link {
				t.Errorf("%v: got the click target %q and data.url %q, want %q and the original link", fields, got, m.Data["url"], want)
			}
		}
	}
}
