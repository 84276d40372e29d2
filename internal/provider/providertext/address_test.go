package providertext

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

// The test inputs are modelled on the responses of real providers.
func TestForLog(t *testing.T) {
	t.Parallel()
	const hook = "https://hooks.example.com/services/T0001/B0002/s3cr3t?sig=abc"
	for _, tc := range []struct{ name, to, response, want string }{
		{"the mailbox", "ann@example.com", "550 5.1.1 <ann@example.com>: Recipient address rejected", "550 5.1.1 <…>: Recipient address rejected"},
		{"in capitals", "ann@example.com", "550 5.1.1 ANN@EXAMPLE.COM unknown", "550 5.1.1 … unknown"},
		{"local part only", "ann@example.com", "550 no mailbox here by the name of ann", "550 no mailbox here by the name of …"},
		{"not within a word", "an@example.com", "550 5.7.26 mail that cannot be authenticated", "550 5.7.26 mail that cannot be authenticated"},
		{"as its redacted form", "ann.lee@example.com", "550 ann.….com unknown", "550 ann.….com unknown"},
		{"another mailbox, behind an alias", "ann@example.com", "550 5.1.1 a.lee@internal.example is over quota", "550 5.1.1 … is over quota"},
		{"escaped", "ann@example.com", "400 To=ann%40example.com is not valid", "400 To=… is not valid"},
		{"in Punycode", "ann@bücher.example", "550 <ann@xn--bcher-kva.example> unknown", "550 <…> unknown"},
		{"the number", "+15555550100", "400 21211 The 'To' number +15555550100 is not a valid phone number", "400 21211 The 'To' number … is not a valid phone number"},
		{"the number, with spaces", "+15555550100", "400 21614 +1 (555) 555-0100 is no mobile number", "400 21614 … is no mobile number"},
		{"the number, escaped", "+15555550100", "400 To=%2B15555550100", "400 To=…"},
		{"the number, without its country", "+445555550100", "400 05555 550100 is barred", "400 … is barred"},
		{"a code alone", "+15555550100", "400 21211", "400 21211"},
		{"the token", "0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d", "400 BadDeviceToken 0A1B2C3D0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d0a1b2c3d", "400 BadDeviceToken …"},
		{"a registration", "dGhlIHRva2Vu:APA91bGhlbGxvIHdvcmxkIGhlbGxv", "404 UNREGISTERED dGhlIHRva2Vu:APA91bGhlbGxvIHdvcmxkIGhlbGxv", "404 UNREGISTERED …"},
		{"the URL", hook, `Post "` + hook + `": EOF`, `Post "…": EOF`},
		{"its host", hook, "dial tcp: lookup hooks.example.com: no such host", "dial tcp: lookup …: no such host"},
		{"its path", hook, "404 nothing at /services/T0001/B0002/s3cr3t?sig=abc", "404 nothing at /…"},
		{"nothing of it", "ann@example.com", "552 5.3.4 Message too big for system", "552 5.3.4 Message too big for system"},
		{"nothing", "ann@example.com", "", ""},
	} {
		if got := ForLog(tc.response, notifier.Address{Value: tc.to}); got != tc.want {
			t.Errorf("%s: %q\n got %q\nwant %q", tc.name, tc.response, got, tc.want)
		}
	}
}

// redactWord removes the same text as this regular expression, which is too slow to compile for every message.
func TestRedactWord_MatchesRegexp(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	for _, word := range []string{"a", "ann@example.com", "Ann Lee", "Ann L.", "+15555550100", "kiß", "Σοφίας", "山田"} {
		pattern := regexp.MustCompile(`(?i)(^|[^\pL\pN])` + regexp.QuoteMeta(word) + `($|[^\pL\pN])`)
		pieces := []string{word, strings.ToUpper(word), word[:len(word)/2], "\u212aIẞ", " ", "<", "_", "\n", "x", "7", "½", "é", "…", "\xff"}
		for range 1000 {
			var text string
			for range random.IntN(7) {
				text += pieces[random.IntN(len(pieces))]
			}
			want := text
			for pattern.MatchString(want) {
				want = pattern.ReplaceAllString(want, "${1}…${2}")
			}
			if got := redactWord(text, word); got != want {
				t.Errorf("%q in %q: got %q, want %q", word, text, got, want)
			}
		}
	}
}

func TestRedactWord_Allocations(t *testing.T) {
	if got := testing.AllocsPerRun(100, func() { redactWord("no mailbox by the name of ann", "ann") }); got > 4 {
		t.Errorf("got %v allocations, want at most 4", got)
	}
}

func TestMaskMailbox(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ mailbox, reply, want string }{
		{"ann@example.com", "<ANN@Example.com>: ann@example.comann@example.com", "<MASK>: MASKMASK"},
		{"ann@example.com", "ann@example.co", "ann@example.co"},
		{"straße@example.com", "\xff STRAẞE@example.com unknown", "\xff MASK unknown"},
		{`"ann lee"@example.com`, `"ann lee"@example.com or Ann Lee@example.com`, "MASK or MASK"},
		{"", "Ok", "Ok"},
	} {
		want := strings.ReplaceAll(tc.want, "MASK", notifier.Redact(tc.mailbox))
		if got := MaskMailbox(tc.reply, tc.mailbox); got != want {
			t.Errorf("%q: got %q, want %q", tc.reply, got, want)
		}
	}
}

// Every SMTP reply is redacted, so that must not compile a pattern.
func TestMaskMailbox_Allocations(t *testing.T) {
	if got := testing.AllocsPerRun(100, func() { MaskMailbox("2.0.0 Ok: queued", "ann@example.com") }); got > 2 {
		t.Errorf("got %v allocations, want at most 2", got)
	}
}
