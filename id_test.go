package notifier_test

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestID_Layout(t *testing.T) {
	t.Parallel()
	at := time.UnixMilli(0x0197f3a1c9b0).Add(999 * time.Microsecond)
	id := notifier.NewID(at, 0xffff, [8]byte{0xff, 1, 2, 3, 4, 5, 6, 7})
	want := notifier.ID{0x01, 0x97, 0xf3, 0xa1, 0xc9, 0xb0, 0x7f, 0xff, 0xbf, 1, 2, 3, 4, 5, 6, 7}
	if id != want {
		t.Errorf("got %x, want %x", [16]byte(id), [16]byte(want))
	}
	if got := id.Time(); !got.Equal(at.Truncate(time.Millisecond)) {
		t.Errorf("time: got %v, want %v", got, at.Truncate(time.Millisecond))
	}
	if id.IsZero() || !(notifier.ID{}).IsZero() {
		t.Error("IsZero is wrong")
	}
}

// The string forms of IDs sort by time and then by sequence.
func TestID_SortsByTime(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var texts []string
	at := time.UnixMilli(1)
	for range 200 {
		at = at.Add(time.Duration(1+random.Int64N(1<<40)) * time.Millisecond / 1000)
		for seq := range uint16(4) {
			var b [8]byte
			for i := range b {
				b[i] = byte(random.Uint32())
			}
			texts = append(texts, notifier.NewID(at.Truncate(time.Millisecond), seq*1000, b).String())
		}
		at = at.Add(time.Millisecond)
	}
	if !slices.IsSorted(texts) {
		t.Error("ID strings do not sort by time")
	}
}

func TestParseID_RejectsNonCanonicalForms(t *testing.T) {
	t.Parallel()
	id := notifier.NewID(time.UnixMilli(0x0197f3a1c9b0), 7, [8]byte{1, 2, 3, 4, 5, 6, 7, 8})
	s := id.String()
	if got, err := notifier.ParseID(s); err != nil || got != id {
		t.Fatalf("ParseID(%q): got %v, %v", s, got, err)
	}
	last := s[:len(s)-1]
	for _, bad := range []string{
		"", "ntf_", "ntf", s + "0", last, s + "\n", s[:9] + "\r\n" + s[9:], strings.ToUpper(s),
		"ntf_" + strings.ToUpper(s[4:]), "dlv_" + s[4:], s[4:], s + "=", last + "1", // the last digit has unused bits
	} {
		if got, err := notifier.ParseID(bad); err == nil || !got.IsZero() {
			t.Errorf("ParseID(%q): got %v, %v, want an error", bad, got, err)
		}
	}
}

func TestDeliveryID_RoundTrip(t *testing.T) {
	t.Parallel()
	id := notifier.NewID(time.UnixMilli(0x0197f3a1c9b0), 7, [8]byte{1, 2, 3, 4, 5, 6, 7, 8})
	for _, ordinal := range []uint16{0, 1, 255, 256, 65535} {
		d := notifier.DeliveryID{Notification: id, Ordinal: ordinal}
		if got, err := notifier.ParseDeliveryID(d.String()); err != nil || got != d {
			t.Errorf("ParseDeliveryID(%q): got %v, %v", d, got, err)
		}
		if got, err := notifier.ParseID("ntf_" + d.String()[4:]); err == nil {
			t.Errorf("a delivery ID was parsed as a notification ID: %v", got)
		}
	}
	if d, err := notifier.ParseDeliveryID(id.String()); err == nil {
		t.Errorf("a notification ID was parsed as a delivery ID: %v", d)
	}
}

func TestID_JSON(t *testing.T) {
	t.Parallel()
	type both struct {
		N notifier.ID
		D notifier.DeliveryID
	}
	id := notifier.NewID(time.UnixMilli(0x0197f3a1c9b0), 7, [8]byte{1})
	in := both{id, notifier.DeliveryID{Notification: id, Ordinal: 3}}
	b, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	if want := `{"N":"` + in.N.String() + `","D":"` + in.D.String() + `"}`; string(b) != want {
		t.Errorf("got %s, want %s", b, want)
	}
	var out both
	if err := json.Unmarshal(b, &out); err != nil || out != in {
		t.Errorf("got %v, %v, want %v", out, err, in)
	}
	if err := json.Unmarshal([]byte(`{"D":"`+id.String()+`"}`), &out); err == nil {
		t.Error("a notification ID was decoded as a delivery ID")
	}
}

func TestUUID(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{"00112233445566778899aabbccddeeff" + strings.Repeat("0", 32), "00112233-4455-8677-8899-aabbccddeeff"},
		{strings.Repeat("f", 64), "ffffffff-ffff-8fff-bfff-ffffffffffff"},
	} {
		if got := notifier.UUID(c[0]); got != c[1] {
			t.Errorf("UUID(%q): got %s, want %s", c[0], got, c[1])
		}
	}
	// Input that is not an effect key still yields a valid, deterministic UUID.
	for _, s := range []string{"", "ab", "not hex"} {
		if got := notifier.UUID(s); len(got) != 36 || got[14] != '8' || got != notifier.UUID(s) || got == notifier.UUID(s+"x") {
			t.Errorf("UUID(%q): got %s", s, got)
		}
	}
}

func FuzzParseID(f *testing.F) {
	id := notifier.NewID(time.UnixMilli(0x0197f3a1c9b0), 7, [8]byte{1, 2, 3})
	f.Add("")
	f.Add("ntf_")
	f.Add(id.String())
	f.Add(notifier.DeliveryID{Notification: id, Ordinal: 9}.String())
	f.Add(strings.ToUpper(id.String()))
	f.Fuzz(func(t *testing.T, s string) {
		if id, err := notifier.ParseID(s); err == nil && id.String() != s {
			t.Errorf("ParseID(%q) formats as %q", s, id)
		}
		if id, err := notifier.ParseDeliveryID(s); err == nil && id.String() != s {
			t.Errorf("ParseDeliveryID(%q) formats as %q", s, id)
		}
	})
}

// Derived keys must never change between releases. The expected values come from sha256sum:
//
//	printf '\0\0\0\0\0\0\0\1a\0\0\0\0\0\0\0\3b/c' | sha256sum
func TestChild_Golden(t *testing.T) {
	t.Parallel()
	for want, parts := range map[string][]string{
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855": nil,
		"af5570f5a1810b7af78caf4bc70a660f0df51e42baf91d4de5b2328de0e83dfc": {""},
		"c69aae3497ceb45c4ea90257e678332ae00e4068f6118d3df434daf2b409119a": {"a", "b/c"},
		"9ecf086ec2488029bbf3dc6bbdc72bf30434c2e157e7f18bc1273180b215257c": {"a/b", "c"},
	} {
		if got := notifier.Child(parts...); got != want {
			t.Errorf("Child(%q): got %s, want %s", parts, got, want)
		}
	}
}

// Splitting the same text into different parts yields different keys.
func TestChild_DifferentSplitsDoNotCollide(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	seen := map[string]string{}
	for range 5000 {
		parts := make([]string, random.IntN(5))
		for i := range parts {
			parts[i] = strings.Repeat("/", random.IntN(3)) + strings.Repeat("a", random.IntN(3))
		}
		key, cut := notifier.Child(parts...), strings.Join(parts, "\x00")
		if len(parts) == 0 {
			cut = "none"
		}
		if other, ok := seen[key]; ok && other != cut {
			t.Fatalf("%q and %q have the same key", other, cut)
		}
		seen[key] = cut
	}
	if len(seen) < 100 {
		t.Fatalf("only %d different parts were tried", len(seen))
	}
}

func TestEffectKey_DependsOnEachPart(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, k := range []string{
		notifier.EffectKey("shop", "order-42", notifier.ChannelAPNs, "740f"),
		notifier.EffectKey("other", "order-42", notifier.ChannelAPNs, "740f"),
		notifier.EffectKey("shop", "order-43", notifier.ChannelAPNs, "740f"),
		notifier.EffectKey("shop", "order-42", notifier.ChannelFCM, "740f"),
		notifier.EffectKey("shop", "order-42", notifier.ChannelAPNs, "19e7"),
		notifier.EffectKey("shoporder", "-42", notifier.ChannelAPNs, "740f"),
	} {
		if seen[k] || len(k) != 64 {
			t.Errorf("effect key %q collides or is not 64 hex digits", k)
		}
		seen[k] = true
	}
}

func TestCheckKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key  string
		want notifier.Code // empty if the key is valid
	}{
		{"a", ""},
		{"order 42/shipped~", ""},
		{strings.Repeat("k", notifier.MaxKeyBytes), ""},
		{"", notifier.CodeKeyRequired},
		{strings.Repeat("k", notifier.MaxKeyBytes+1), notifier.CodeInvalid},
		{"a\x1f", notifier.CodeInvalid},
		{"a\x7f", notifier.CodeInvalid},
		{"a\n", notifier.CodeInvalid},
		{"a\x00b", notifier.CodeInvalid},
		{" a", notifier.CodeInvalid},
		{"a ", notifier.CodeInvalid},
		{" ", notifier.CodeInvalid},
		{"ä", notifier.CodeInvalid},
		{"\xff", notifier.CodeInvalid},
	} {
		var got notifier.Code
		var e *notifier.Error
		if err := notifier.CheckKey(c.key); errors.As(err, &e) {
			got = e.Code
		} else if err != nil {
			t.Errorf("CheckKey(%q): got %v, want an *Error", c.key, err)
		}
		if got != c.want {
			t.Errorf("CheckKey(%q): got code %q, want %q", c.key, got, c.want)
		}
		if e != nil && e.Field != "key" {
			t.Errorf("CheckKey(%q): got field %q, want key", c.key, e.Field)
		}
	}
}

func FuzzCheckKey(f *testing.F) {
	for _, s := range []string{"", "order-42/shipped", "a\x7f", "a ", "ä", strings.Repeat("k", 256)} {
		f.Add(s)
	}
	allowed := regexp.MustCompile(`\A[\x21-\x7e]([\x20-\x7e]{0,253}[\x21-\x7e])?\z`)
	f.Fuzz(func(t *testing.T, key string) {
		err := notifier.CheckKey(key)
		if (err == nil) != allowed.MatchString(key) {
			t.Fatalf("CheckKey(%q): got %v", key, err)
		}
		var e *notifier.Error
		if err != nil && (!errors.As(err, &e) || e.Message == "") {
			t.Fatalf("CheckKey(%q): got %#v, want an *Error with a message", key, err)
		}
	})
}
