package request

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// Ledgers keep fingerprints and digests for as long as keys are remembered, and compare
// them with those of today: what a request gave once it gives for ever.
func TestFingerprint_Stored(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("0a", 32)
	day := time.Date(2026, 12, 1, 9, 0, 0, 120_000_000, time.FixedZone("", 3600))
	for _, tc := range []struct {
		name string
		req  notifier.Request
		want string
	}{
		{"plain", notifier.Request{Data: map[string]any{"n": "7", "carrier": "DHL"},
			To: map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: token}}}}, "bd6dcd90101f74df data=a9e4e48fd86b5fc3 recipient=afc2d29f5ba19d74 to=3abe21d9b48fa395 type=1feff949b9f95c24"},
		{"every field of an address", notifier.Request{To: map[notifier.Channel][]notifier.Address{
			notifier.ChannelWebPush: {{Value: "https://push.example.com/a?b=c&d=<e>", Account: "shop", Keys: notifier.PushKeys{P256dh: "BK_-", Auth: "a"}, RegisteredAt: day}},
			notifier.ChannelEmail:   {{Value: "ann@example.com", Name: "Ann"}, {Value: "bo@example.com", Name: `Zoë "B" \ O'Neil`}},
			notifier.ChannelWebhook: {{Value: "https://example.com", Secret: "s"}}, notifier.ChannelSMS: {}, notifier.ChannelFCM: nil}}, "f7cbff8e2615ceaa recipient=afc2d29f5ba19d74 to=524e0ac43fc42d4d type=1feff949b9f95c24"},
		{"one key of two", notifier.Request{To: map[notifier.Channel][]notifier.Address{notifier.ChannelWebPush: {{Value: "x", Keys: notifier.PushKeys{Auth: "a"}}}}}, "f7cbff8e2615ceaa recipient=afc2d29f5ba19d74 to=a52d5f2674b830b2 type=1feff949b9f95c24"},
		{"no strings", notifier.Request{Data: map[string]any{"a": int64(-12), "b": true, "c": nil, "d": []any{}, "e": map[string]any{}, "f": []any{nil, "x", int64(9007199254740993)}}}, "eb48349ac869ca89 data=39746cac2a1842da recipient=afc2d29f5ba19d74 type=1feff949b9f95c24"},
		{"floats", notifier.Request{Data: map[string]any{"a": json.Number("10.50"), "b": 1e21, "c": json.Number("1E2"), "d": json.Number("123456789012345678901")}}, "becd8b8f3419b86f data=47c7d87abb0bbedd recipient=afc2d29f5ba19d74 type=1feff949b9f95c24"},
		{"letters", notifier.Request{Data: map[string]any{"é": "<&>", "ﬁ": "\u2028", "😀": "\x01\b\n\t", "a": "\x7f/", "b": "😀"}}, "75854cb3b3081283 data=1bf0b6ec1036cf6e recipient=afc2d29f5ba19d74 type=1feff949b9f95c24"},
		{"where and when", notifier.Request{Locale: "de", SendAt: day, ExpiresAt: day.Add(time.Hour)}, "f7cbff8e2615ceaa expires_at=7d1a9be90b3c8631 locale=959a45d44e6fcf58 recipient=afc2d29f5ba19d74 send_at=f3d8dfa2728a22c1 type=1feff949b9f95c24"},
	} {
		tc.req.Type, tc.req.Recipient = "order_shipped", "u_42"
		sum, parts, err := fingerprint(&tc.req)
		if err != nil {
			t.Fatal(err)
		}
		got := hex.EncodeToString(sum[:8])
		for _, name := range slices.Sorted(maps.Keys(parts)) {
			got += fmt.Sprintf(" %s=%s", name, parts[name])
		}
		if got != tc.want {
			t.Errorf("%s:\n got %s\nwant %s", tc.name, got, tc.want)
		}
	}
}
