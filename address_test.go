package notifier_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestRedact(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]string{
		"":                 "…",
		"12345":            "…",
		"123456":           "1…6",
		"ä23456789012345ß": "ä234…345ß",
		"123456789012345":  "1…5",
		"740f000000000000000000000000000000000000000000000000000019e7": "740f…19e7",
		"ExponentPushToken[abcd56789012345678wxyz]":                    "abcd…wxyz",
		"ExpoPushToken[abc]": "…",
	} {
		if got := notifier.Redact(s); got != want {
			t.Errorf("Redact(%q): got %q, want %q", s, got, want)
		}
	}
}

// No fmt verb or slog handler reveals an address or its keys.
func TestAddress_PrintsItselfRedacted(t *testing.T) {
	t.Parallel()
	a := notifier.Address{Value: "ada@example.com", Account: "shop", Name: "Ada Lovelace", Secret: "key-of-ada",
		Keys: notifier.PushKeys{P256dh: "p256dh-of-ada", Auth: "auth-of-ada"}, RegisteredAt: time.Unix(1, 0)}
	var out bytes.Buffer
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d", "%10s"} {
		fmt.Fprintf(&out, verb+"\n", a)
		fmt.Fprintf(&out, verb+"\n", &a)
		fmt.Fprintf(&out, verb+"\n", []notifier.Address{a})
		fmt.Fprintf(&out, verb+"\n", struct{ To notifier.Address }{a})
		fmt.Fprintf(&out, verb+"\n", a.Keys)
		fmt.Fprintf(&out, verb+"\n", &a.Keys)
	}
	slog.New(slog.NewTextHandler(&out, nil)).Info("sent", "to", a, "keys", a.Keys)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("sent", "to", a, "keys", a.Keys)
	for _, secret := range []string{"ada@", "example.com", "Lovelace", "key-of-ada", "p256dh-of", "auth-of", fmt.Sprintf("%x", "ada@"), fmt.Sprintf("%x", "auth-of")} {
		if strings.Contains(out.String(), secret) {
			t.Errorf("output reveals %q:\n%s", secret, out.String())
		}
	}
	if !strings.Contains(out.String(), "a…m") {
		t.Errorf("output lacks the redacted address:\n%s", out.String())
	}
	// JSON is the storage format, so it must keep every field.
	b, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	var back notifier.Address
	if err := json.Unmarshal(b, &back); err != nil || !back.RegisteredAt.Equal(a.RegisteredAt) || back.Keys != a.Keys {
		t.Fatalf("%s: read as %v, %v", b, back.RegisteredAt, err)
	}
	back.RegisteredAt = a.RegisteredAt
	if back != a {
		t.Errorf("%s does not round-trip", b)
	}
}

// Addresses stored before Web Push keys existed still decode, and an address without keys
// keeps the same encoding.
func TestAddress_StoredBeforeKeys(t *testing.T) {
	t.Parallel()
	const stored = `{"value":"740f19e7","account":"shop"}`
	var a notifier.Address
	if err := json.Unmarshal([]byte(stored), &a); err != nil {
		t.Fatal(err)
	}
	if a != (notifier.Address{Value: "740f19e7", Account: "shop"}) {
		t.Error("the decoded address differs")
	}
	if b, err := json.Marshal(a); err != nil || string(b) != stored {
		t.Errorf("got %s, %v, want %s", b, err, stored)
	}
}

func TestFolded(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("0A", 32)
	for value, want := range map[string]string{
		"Ann@Example.com":                     "ann@example.com",
		token:                                 strings.ToLower(token),
		strings.Repeat("0A", 80):              strings.Repeat("0a", 80),
		token[2:]:                             token[2:],
		token + ":APA91b":                     token + ":APA91b",
		token[:62] + "0G":                     token[:62] + "0G",
		"https://a@push.example.com/" + token: "https://a@push.example.com/" + token,
		"+15550100":                           "+15550100",
		"":                                    "",
	} {
		if got := notifier.Folded(value); got != want {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}
