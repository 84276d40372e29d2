package request

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// described is a request with every field set, as a body in JSON would set them.
func described(t *testing.T, data string) notifier.Request {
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
	f, parts, err := fingerprint(&req)
	if err != nil {
		t.Fatal(err)
	}
	return f, parts
}

func TestFingerprint_SpellingDoesNotMatter(t *testing.T) {
	t.Parallel()
	first, _ := mustFingerprint(t, described(t, `{"a": 1.50, "b": {"x": [1, "é"], "y": null}}`))
	for _, same := range []string{
		`{"b":{"y":null,"x":[1,"\u00e9"]},"a":1.5}`,
		`{"a":15e-1,"b":{"x":[1,"é"],"y":null}}`,
	} {
		if got, _ := mustFingerprint(t, described(t, same)); got != first {
			t.Errorf("%s has another fingerprint", same)
		}
	}
}

// A datum that is null says the same as one that is left out. What an older version
// stored, which told them apart, is still recognised.
func TestRepeat_Nulls(t *testing.T) {
	t.Parallel()
	repeat := func(data string) notifier.Intent {
		req := described(t, data)
		in, err := Repeat(&req)
		if err != nil {
			t.Fatal(err)
		}
		return in
	}
	for _, tc := range []struct {
		data, same string
		former     bool // an older version made something else of data
	}{
		{`{"a": 1, "b": null}`, `{"a": 1}`, true},
		{`{"a": null}`, `{}`, true},
		{`{"a": {"b": null, "c": 1}}`, `{"a": {"c": 1}}`, true},
		{`{"a": [{"b": null}, null]}`, `{"a": [{}, null]}`, true},
		{`{"a": [1, null]}`, `{"a": [1, null]}`, false},
	} {
		in, same := repeat(tc.data), repeat(tc.same)
		if !in.Repeats(same.Fingerprint) || !same.Repeats(in.Fingerprint) || !cmp.Equal(in.Parts, same.Parts) {
			t.Errorf("%s is another request than %s", tc.data, tc.same)
		}
		req := described(t, tc.data)
		stored, _ := mustFingerprint(t, req) // as older versions made it
		if !in.Repeats(stored) || (stored != in.Fingerprint) != tc.former {
			t.Errorf("%s: a copy that an older version stored is recognised %v, and differs %v, want true, %v", tc.data, in.Repeats(stored), stored != in.Fingerprint, tc.former)
		}
		if diff := cmp.Diff(described(t, tc.data).Data, req.Data); diff != "" {
			t.Errorf("%s: the request itself was changed (-want +got):\n%s", tc.data, diff)
		}
	}
	if a, b := repeat(`{"a": [null]}`), repeat(`{"a": []}`); a.Repeats(b.Fingerprint) {
		t.Error("a null in a list is taken for none")
	}
	if in := repeat(`{"a": 1}`); in.Repeats([32]byte{}) {
		t.Error("an empty fingerprint is taken for a copy")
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

func TestFingerprint_WhatIsSaidToWhom(t *testing.T) {
	t.Parallel()
	base := described(t, `{"a": 1}`)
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
		{"to", func(r *notifier.Request) { r.To = map[notifier.Channel][]notifier.Address{"email": {{Value: "x"}}} }},
		{"locale", func(r *notifier.Request) { r.Locale = "fr" }},
		{"time_zone", func(r *notifier.Request) { r.TimeZone = "UTC" }},
		{"send_at", func(r *notifier.Request) { r.SendAt = r.SendAt.Add(time.Nanosecond) }},
		{"expires_at", func(r *notifier.Request) { r.ExpiresAt = r.ExpiresAt.Add(time.Nanosecond) }},
	} {
		req := base
		tc.change(&req)
		got, parts := mustFingerprint(t, req)
		isCovered := slices.Contains(covered[:], tc.name)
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

func TestFingerprint_LargeIntegersStayApart(t *testing.T) {
	t.Parallel()
	// As float64 the two are equal.
	fa, _ := mustFingerprint(t, notifier.Request{Type: "t", Data: map[string]any{"n": json.Number("9007199254740993")}})
	fb, _ := mustFingerprint(t, notifier.Request{Type: "t", Data: map[string]any{"n": json.Number("9007199254740992")}})
	if fa == fb {
		t.Error("two large integers have one fingerprint")
	}
}
