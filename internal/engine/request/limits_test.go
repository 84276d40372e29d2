package request

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func nestValue(depth int, v any) any {
	for range depth {
		v = map[string]any{"a": v}
	}
	return v
}

func longString(n int) string { return strings.Repeat("x", n) }

func TestCheck(t *testing.T) {
	t.Parallel()
	const ok, invalid, unknown = notifier.Code(""), notifier.CodeInvalid, notifier.CodeUnknownField
	to := func(ch notifier.Channel, all ...notifier.Address) func(*notifier.Request) {
		return func(r *notifier.Request) { r.To = map[notifier.Channel][]notifier.Address{ch: all} }
	}
	withData := func(v any) func(*notifier.Request) {
		return func(r *notifier.Request) { r.Data = map[string]any{"x": v} }
	}
	for _, tc := range []struct {
		name   string
		change func(*notifier.Request)
		code   notifier.Code
		field  string
	}{
		{"a request", func(*notifier.Request) {}, ok, ""},
		{"the longest of all", func(r *notifier.Request) {
			r.Type, r.Recipient, r.Locale = longString(128), longString(255), longString(35)
		}, ok, ""},
		{"type too long", func(r *notifier.Request) { r.Type = longString(129) }, invalid, "type"},
		{"no type", func(r *notifier.Request) { r.Type = "" }, invalid, "type"},
		{"recipient too long", func(r *notifier.Request) { r.Recipient = longString(256) }, invalid, "recipient"},
		{"no recipient", func(r *notifier.Request) { r.Recipient = "" }, invalid, "recipient"},
		{"a line feed", func(r *notifier.Request) { r.Recipient = "a\nb" }, invalid, "recipient"},
		{"not UTF-8", func(r *notifier.Request) { r.Recipient = "a\xff" }, invalid, "recipient"},
		{"locale too long", func(r *notifier.Request) { r.Locale = longString(36) }, invalid, "locale"},
		{"locale of Apple", func(r *notifier.Request) { r.Locale = "zh-Hant_TW@rg=hkzzzz" }, ok, ""},
		{"locale climbs", func(r *notifier.Request) { r.Locale = "../.." }, invalid, "locale"},
		{"send_at too early", func(r *notifier.Request) { r.SendAt = time.Unix(0, 0) }, invalid, "send_at"},
		{"expires_at too late", func(r *notifier.Request) { r.ExpiresAt = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC) }, invalid, "expires_at"},
		{"entity", func(r *notifier.Request) { r.Entity = "e" }, invalid, "version"},
		{"version", func(r *notifier.Request) { r.Version = 1 }, invalid, "entity"},
		{"time zone", func(r *notifier.Request) { r.TimeZone = "UTC" }, ok, ""},
		{"long time zone", func(r *notifier.Request) { r.TimeZone = strings.Repeat("x", 65) }, invalid, "time_zone"},
		{"longest entity", func(r *notifier.Request) { r.Entity, r.Version = longString(255), 1 }, ok, ""},
		{"entity too long", func(r *notifier.Request) { r.Entity, r.Version = longString(256), 1 }, invalid, "entity"},
		{"blank entity", func(r *notifier.Request) { r.Entity, r.Version = " ", 1 }, invalid, "entity"},
		{"negative version", func(r *notifier.Request) { r.Entity, r.Version = "e", -1 }, invalid, "version"},

		{"pigeon", to("pigeon"), unknown, "to.pigeon"},
		{"longest token of a device", to(notifier.ChannelAPNs, notifier.Address{Value: longString(512), Account: longString(128)}), ok, ""},
		{"token too long", to(notifier.ChannelAPNs, notifier.Address{Value: "a"}, notifier.Address{Value: longString(513)}), invalid, "to.apns[1].token"},
		{"longest registration", to(notifier.ChannelFCM, notifier.Address{Value: longString(4096)}), ok, ""},
		{"registration too long", to(notifier.ChannelFCM, notifier.Address{Value: longString(4097)}), invalid, "to.fcm[0].token"},
		{"endpoint too long", to(notifier.ChannelWebPush, notifier.Address{Value: longString(2049)}), invalid, "to.webpush[0].endpoint"},
		{"key too long", to(notifier.ChannelWebPush, notifier.Address{Value: "a", Keys: notifier.PushKeys{Auth: longString(129)}}), invalid, "to.webpush[0].keys.auth"},
		{"mailbox too long", to(notifier.ChannelEmail, notifier.Address{Value: longString(321)}), invalid, "to.email[0].address"},
		{"name too long", to(notifier.ChannelEmail, notifier.Address{Value: "a", Name: longString(256)}), invalid, "to.email[0].name"},
		{"number too long", to(notifier.ChannelSMS, notifier.Address{Value: longString(65)}), invalid, "to.sms[0].number"},
		{"URL too long", to(notifier.ChannelWebhook, notifier.Address{Value: longString(2049)}), invalid, "to.webhook[0].url"},
		{"secret too long", to(notifier.ChannelWebhook, notifier.Address{Value: "a", Secret: longString(129)}), invalid, "to.webhook[0].secret"},
		{"account too long", to(notifier.ChannelSMS, notifier.Address{Value: "a", Account: longString(129)}), invalid, "to.sms[0].account"},
		{"no address", to(notifier.ChannelEmail, notifier.Address{Name: "Ann"}), ok, ""},
		{"field of another channel", to(notifier.ChannelWebhook, notifier.Address{Value: "a", Account: "main"}), unknown, "to.webhook[0].account"},
		{"time of another channel", to(notifier.ChannelEmail, notifier.Address{Value: "a", RegisteredAt: now}), unknown, "to.email[0].registered_at"},
		{"registered too early", to(notifier.ChannelSMS, notifier.Address{Value: "a", RegisteredAt: time.Unix(0, 0)}), invalid, "to.sms[0].registered_at"},
		{"the same, registered later", to(notifier.ChannelSMS, notifier.Address{Value: "a"}, notifier.Address{Value: "a", RegisteredAt: now}), ok, ""},
		{"the same, other account", to(notifier.ChannelSMS, notifier.Address{Value: "a"}, notifier.Address{Value: "a", Account: "x"}), ok, ""},
		{"100 addresses", to(notifier.ChannelSMS, repeatAddress100("a")...), ok, ""},
		{"101 addresses", to(notifier.ChannelSMS, append(repeatAddress100("a"), notifier.Address{Value: "b"})...), invalid, "to"},

		{"longest string", withData(longString(256 << 10)), ok, ""},
		{"string too long", withData([]any{1, longString(256<<10 + 1)}), invalid, "data.x[1]"},
		{"NUL", withData(map[string]any{"b": "\x00", "a": "\x00"}), invalid, "data.x.a"},
		{"string that is not UTF-8", withData("\xff"), invalid, "data.x"},
		{"NUL in a name", withData(map[string]any{"\x00": 1}), invalid, "data.x.\x00"},
		{"name that is not UTF-8", withData(map[string]any{"\xff": 1}), invalid, "data.x.\ufffd"},
		{"name too long", withData(map[string]any{longString(257): 1}), invalid, "data.x." + longString(256-len("data.x.")) + "…"},
		{"deepest", withData(nestValue(30, 1)), ok, ""},
		{"too deep", withData(nestValue(31, 1)), invalid, "data.x" + strings.Repeat(".a", 30)},
		{"lists too deep", withData(nestValue(30, []any{})), invalid, "data.x" + strings.Repeat(".a", 30)},
		{"longest list", withData(make([]any, 1000)), ok, ""},
		{"list too long", withData(make([]any, 1001)), invalid, "data.x"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			req := notifier.Request{Type: "t", Recipient: "r"}
			tc.change(&req)
			err := Check(&req)
			if tc.code != ok {
				wantError(t, err, tc.code, tc.field)
			} else if err != nil {
				t.Errorf("got %v, want no error", err)
			}
		})
	}
}

// repeatAddress100 returns 100 copies of an address. Duplicates count toward the limit.
func repeatAddress100(value string) []notifier.Address {
	all := make([]notifier.Address, 100)
	for i := range all {
		all[i].Value = value
	}
	return all
}

// With several invalid fields, the reported one does not depend on map order.
func TestCheck_ReportsFirstError(t *testing.T) {
	t.Parallel()
	for range 20 {
		err := Check(&notifier.Request{Locale: "../..", Data: map[string]any{"b": "\x00", "a": "\x00", "c": "\x00"}})
		var e *notifier.Error
		if !errors.As(err, &e) || e.Field != "data.a" {
			t.Fatalf("got %v, want data.a named", err)
		}
	}
}
