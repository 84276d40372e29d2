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

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// fullRequest returns a request that sets the fingerprinted fields, with data decoded from JSON.
func fullRequest(t *testing.T, data string) notifier.Request {
	t.Helper()
	req := notifier.Request{
		Type: "order_shipped", Recipient: "u_42", Entity: "order-42", Version: 3, Locale: "en", TimeZone: "Europe/Paris",
		To:     map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: "abc"}}},
		SendAt: time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC), ExpiresAt: time.Date(2026, 12, 2, 9, 0, 0, 0, time.UTC),
	}
	if err := json.Unmarshal([]byte(data), &req.Data); err != nil {
		t.Fatal(err)
	}
	return req
}

func mustFingerprint(t *testing.T, req notifier.Request) ([32]byte, map[string]string) {
	t.Helper()
	f, parts, err := computeFingerprint(&req)
	if err != nil {
		t.Fatal(err)
	}
	return f, parts
}

func TestFingerprint_SpellingDoesNotMatter(t *testing.T) {
	t.Parallel()
	first, _ := mustFingerprint(t, fullRequest(t, `{"a": 1.50, "b": {"x": [1, "é"], "y": null}}`))
	for _, same := range []string{
		`{"b":{"y":null,"x":[1,"\u00e9"]},"a":1.5}`,
		`{"a":15e-1,"b":{"x":[1,"é"],"y":null}}`,
	} {
		if got, _ := mustFingerprint(t, fullRequest(t, same)); got != first {
			t.Errorf("%s has another fingerprint", same)
		}
	}
}

// A null template variable equals an omitted one. Fingerprints from releases that distinguished
// them still match.
func TestReplayIntent_Nulls(t *testing.T) {
	t.Parallel()
	repeat := func(data string) ledger.Intent {
		req := fullRequest(t, data)
		in, err := ReplayIntent(&req)
		if err != nil {
			t.Fatal(err)
		}
		return in
	}
	for _, tc := range []struct {
		data, same string
		former     bool // earlier releases computed a different fingerprint
	}{
		{`{"a": 1, "b": null}`, `{"a": 1}`, true},
		{`{"a": null}`, `{}`, true},
		{`{"a": {"b": null, "c": 1}}`, `{"a": {"c": 1}}`, true},
		{`{"a": [{"b": null}, null]}`, `{"a": [{}, null]}`, true},
		{`{"a": [1, null]}`, `{"a": [1, null]}`, false},
	} {
		in, same := repeat(tc.data), repeat(tc.same)
		if !in.Repeats(same.Fingerprint) || !same.Repeats(in.Fingerprint) || !cmp.Equal(in.Parts, same.Parts) {
			t.Errorf("%s is not a replay of %s", tc.data, tc.same)
		}
		req := fullRequest(t, tc.data)
		stored, _ := mustFingerprint(t, req) // as earlier releases computed it
		if !in.Repeats(stored) || (stored != in.Fingerprint) != tc.former {
			t.Errorf("%s: the earlier release's fingerprint matches %v and differs %v, want true, %v", tc.data, in.Repeats(stored), stored != in.Fingerprint, tc.former)
		}
		if diff := cmp.Diff(fullRequest(t, tc.data).Data, req.Data); diff != "" {
			t.Errorf("%s: the request itself was changed (-want +got):\n%s", tc.data, diff)
		}
	}
	if a, b := repeat(`{"a": [null]}`), repeat(`{"a": []}`); a.Repeats(b.Fingerprint) {
		t.Error("a null in a list counts as omitted")
	}
	if in := repeat(`{"a": 1}`); in.Repeats([32]byte{}) {
		t.Error("an empty fingerprint matches")
	}
}

func TestAppendCanonical(t *testing.T) {
	t.Parallel()
	for want, v := range map[string]any{
		`{}`: map[string]any{},
		`{"A":"","a":"<x> & 'y' ~","a b":" ","b":"2"}`:       map[string]any{"b": "2", "a": "<x> & 'y' ~", "A": "", "a b": " "},
		`["x",true,-9007199254740993,[],1,null]`:             []any{"x", true, int64(-9007199254740993), []any{}, 1.0, nil},
		`{"é":"\"\\\n"}`:                                     map[string]any{"é": "\"\\\n"},
		`{"email":[],"sms":[{"value":"+1"},{"value":"+2"}]}`: map[notifier.Channel][]notifier.Address{"sms": {{Value: "+1"}, {Value: "+2"}}, "email": {}},
	} {
		if got, err := appendCanonical([]byte("prefix"), v); err != nil || string(got) != "prefix"+want {
			t.Errorf("got %s, %v; want prefix%s", got, err, want)
		}
	}
}

func TestFingerprint_CoversIdentityFields(t *testing.T) {
	t.Parallel()
	base := fullRequest(t, `{"a": 1}`)
	first, firstParts := mustFingerprint(t, base)
	for _, tc := range []struct {
		name   string
		change func(*notifier.Request)
	}{
		{"type", func(r *notifier.Request) { r.Type = "x" }},
		{"recipient", func(r *notifier.Request) { r.Recipient = "x" }},
		{"data", func(r *notifier.Request) { r.Data = map[string]any{"a": "1"} }},
		{"entity", func(r *notifier.Request) { r.Entity = "x" }},
		{"version", func(r *notifier.Request) { r.Version = 4 }},
		{"cancel", func(r *notifier.Request) { r.Cancel = true }},
		{"to", func(r *notifier.Request) { r.To = map[notifier.Channel][]notifier.Address{"email": {{Value: "x"}}} }},
		{"locale", func(r *notifier.Request) { r.Locale = "fr" }},
		{"time_zone", func(r *notifier.Request) { r.TimeZone = "UTC" }},
		{"send_at", func(r *notifier.Request) { r.SendAt = r.SendAt.Add(time.Nanosecond) }},
		{"expires_at", func(r *notifier.Request) { r.ExpiresAt = r.ExpiresAt.Add(time.Nanosecond) }},
	} {
		req := base
		tc.change(&req)
		got, parts := mustFingerprint(t, req)
		isCovered := slices.Contains(identityFields[:], tc.name)
		if (got != first) != isCovered {
			t.Errorf("%s: the fingerprint changed %v, want %v", tc.name, got != first, isCovered)
		}
		differs, ignored := Compare(parts, firstParts)
		want := []string{tc.name}
		if isCovered && !cmp.Equal(differs, want) || !isCovered && !cmp.Equal(ignored, want) {
			t.Errorf("%s: got differs %v, ignored %v", tc.name, differs, ignored)
		}
	}
}

func TestFingerprint_FieldsDoNotRunIntoEachOther(t *testing.T) {
	t.Parallel()
	a, b := notifier.Request{Type: "ab", Recipient: "c"}, notifier.Request{Type: "a", Recipient: "bc"}
	fa, _ := mustFingerprint(t, a)
	fb, _ := mustFingerprint(t, b)
	if fa == fb {
		t.Error("two requests have one fingerprint")
	}
}

func TestFingerprint_LargeIntegersDiffer(t *testing.T) {
	t.Parallel()
	// These two integers would be equal if they were converted to float64.
	fa, _ := mustFingerprint(t, notifier.Request{Type: "t", Data: map[string]any{"n": json.Number("9007199254740993")}})
	fb, _ := mustFingerprint(t, notifier.Request{Type: "t", Data: map[string]any{"n": json.Number("9007199254740992")}})
	if fa == fb {
		t.Error("two large integers have one fingerprint")
	}
}

// Ledgers compare stored fingerprints with new ones, so these values must never change.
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
		sum, parts, err := computeFingerprint(&tc.req)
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
