package allowlist

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestAllows(t *testing.T) {
	// Each address is written as channel=value.
	for pattern, tc := range map[string]struct{ allowed, blocked []string }{
		"*@Example.com": {
			[]string{"email=ann@example.com", "email= Ann@EXAMPLE.com"},
			[]string{"email=ann@example.com.invalid", "email=ann@sub.example.com", "email=ann@examplexcom", `email="a@example.com"@example.org`, "webhook=https://example.org/a@example.com"}},
		"qa+*@bücher.example": {[]string{"email=qa+1@xn--bcher-kva.example", "email=qa+2@bücher.example"}, []string{"email=qa@bücher.example"}},
		"+1 (555) *":          {[]string{"sms=+15555550123", "sms=001 555 555-0123"}, []string{"sms=+4915555501", "email=+1555@example.org"}},
		"+15555550123":        {[]string{"sms=+15555550123"}, []string{"sms=+155555501234"}},
		"+44 07700 900123":    {[]string{"sms=+447700900123"}, []string{"sms=+447700900124"}},
		"+44 7700*":           {[]string{"sms=+44 07700 900123"}, []string{"sms=+44 07400 900123"}},
		"+7 8*":               {[]string{"sms=+78121234567"}, []string{"sms=+79121234567"}},
		"https://*.example.com": {
			[]string{"webhook=https://A.example.com:443/a?b", "webpush=https://a.b.example.com"},
			[]string{"webhook=https://example.org/a.example.com", "webhook=https://a.example.com@example.org", "webhook=http://a.example.com", "webhook=https://a.example.com:8443", "webhook=%"}},
		"http://localhost:*/staging/*": {
			[]string{"webhook=http://localhost:81/staging/a/b", "webhook=http://localhost/staging/"},
			[]string{"webhook=http://localhost/staging/../live", "webhook=http://localhost/staging/%2e%2e/live", "webhook=http://localhost.invalid/staging/a"}},
		"ABABABABABABABAB*":             {[]string{"apns=" + strings.Repeat("aB", 32)}, []string{"apns=" + strings.Repeat("ba", 32)}},
		"device-0001:APA91*":            {[]string{"fcm=device-0001:APA91b"}, []string{"fcm=device-0001:apa91b"}},
		"ExponentPushToken[abcdefgh*]":  {[]string{"expo=ExponentPushToken[abcdefgh12]"}, []string{"expo=ExponentPushToken[ABCDEFGH12]", "fcm=ExponentPushToken[abcdefgh12]"}},
		"ExponentPushToken[abcdefgh12]": {[]string{"expo= ExponentPushToken[abcdefgh12]"}, []string{"expo=ExponentPushToken[abcdefgh123]"}},
		"ExponentPushToken*":            {nil, []string{"expo=ExponentPushToken[abcdefgh12]"}},
		"0a1b2c3d-0000-4000-*":          {[]string{"expo=0a1b2c3d-0000-4000-8000-000000000001"}, []string{"expo=0a1b2c3e-0000-4000-8000-000000000001"}},
		"apns":                          {[]string{"apns=any"}, []string{"fcm=any"}},
	} {
		entry, err := Parse(pattern)
		if err != nil {
			t.Fatalf("%s: %v", pattern, err)
		}
		for want, addresses := range map[bool][]string{true: tc.allowed, false: tc.blocked} {
			for _, address := range addresses {
				ch, value, _ := strings.Cut(address, "=")
				if got := (List{entry}).Allows(notifier.Channel(ch), notifier.Address{Value: value}); got != want {
					t.Errorf("%s allows %s: got %v, want %v", pattern, address, got, want)
				}
			}
		}
	}
}

func TestParse_Invalid(t *testing.T) {
	for _, pattern := range []string{"", "*", "example.com", "@example.com", "a@example.com, b@example.com", "1555*", "15555550123", "push", "ExponentPushToken[*]", "ftp://a", "https://", "https://a/?b", "https://a/%zz"} {
		if _, err := Parse(pattern); err == nil {
			t.Errorf("%q was accepted", pattern)
		}
	}
}
