package sms

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

const (
	testSID   = "AC0123456789abcdef0123456789abcdef"
	testToken = "fedcba9876543210fedcba9876543210"
)

func TestKind_CheckAddress(t *testing.T) {
	t.Parallel()
	for _, good := range []string{"+15555550100", "+6834000", "+33612345678", "+123456789012345", "+1 (555) 555-0100", "+1-555.555.0100", "0033 6 12 34 56 78"} {
		if err := (Kind{}).CheckAddress(notifier.Address{Value: good}); err != nil {
			t.Errorf("%q: %v", good, err)
		}
	}
	for _, bad := range []string{"", "15555550100", "+", "+1", "+05555550100", "(555) 555-0100", "+1234567890123456", "+1555555010a",
		"+١٥٥٥٥٥٥٠١٠٠", "whatsapp:+15555550100", "+15555550100\n", "+15555550100&From=+1", "Shop"} {
		err := (Kind{}).CheckAddress(notifier.Address{Value: bad})
		var e *notifier.Error
		if !errors.As(err, &e) || e.Code != notifier.CodeInvalid || e.Field != "number" {
			t.Errorf("%q: got %v, want number to be invalid", bad, err)
		} else if bad != "" && len(bad) > 3 && strings.Contains(e.Message, bad) && !strings.Contains("+15555550100", bad) {
			t.Errorf("%q: the message has the number in it: %s", bad, e.Message)
		}
	}
	var e *notifier.Error
	if err := (Kind{}).CheckAddress(notifier.Address{Value: "+15555550100", Secret: "x"}); !errors.As(err, &e) || e.Field != "secret" {
		t.Errorf("got %v, want secret to be invalid", err)
	}
}

func TestKind_Prepare(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`Your code is 123 <b> & "x"`: `{"text":"Your code is 123 <b> & \"x\"","encoding":"GSM-7","segments":1}`,
		"Été 🎉\nbye":                 `{"text":"Été 🎉\nbye","encoding":"UCS-2","segments":1}`,
		strings.Repeat("a", 161):     `{"text":"` + strings.Repeat("a", 161) + `","encoding":"GSM-7","segments":2}`,
	} {
		got, err := Kind{}.Prepare(map[string]any{"text": text})
		if err != nil || string(got) != want {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
	for name, fields := range map[string]map[string]any{
		"text": {}, "text ": {"text": ""}, "text  ": {"text": " \n"}, "text   ": {"text": 7}, "text    ": {"text": "a\x00b"}, "text     ": {"text": "a\x1bb"},
		"text      ": {"text": "a\xff"}, "title": {"text": "a", "title": "b"},
	} {
		var e *notifier.Error
		if _, err := (Kind{}).Prepare(fields); !errors.As(err, &e) || e.Code != notifier.CodeTemplateFailed || e.Field != strings.TrimSpace(name) {
			t.Errorf("%q: got %v, want template_failed on %s", fields, err, name)
		}
	}
}

// An invisible character must not split an SMS into two segments.
func TestKind_PrepareTidies(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, text, want, encoding string
	}{
		{"accents as macOS stores them", "Cafe\u0301", "Café", gsm7},
		{"the sign of the unit for the letter", "10 \u2126, 1 \u212b", "10 Ω, 1 Å", gsm7},
		{"a no-break space", "10\u00a0€", "10 €", gsm7},
		{"a narrow one, as programs write French prices", "1\u202f000\u00a0€", "1 000 €", gsm7},
		{"a thin space", "1\u2009000", "1 000", gsm7},
		{"a tab", "Code:\t123", "Code: 123", gsm7},
		{"a soft hyphen", "Liefer\u00addienst", "Lieferdienst", gsm7},
		{"a zero-width space", "a\u200bb", "ab", gsm7},
		{"a byte-order mark", "\ufeffHello", "Hello", gsm7},
		{"marks around a number that was copied on Windows", "\u202a+15555550100\u202c", "+15555550100", gsm7},
		{"a line separator", "a\u2028b", "a\nb", gsm7},
		{"final line breaks", "a\n\n@shop.example #1\r\n\n", "a\n\n@shop.example #1", gsm7},
		{"line breaks stay", "a\r\n b ", "a\r\n b ", gsm7},
		{"a typographic quote stays, as people see it", "It’s\u00a0here", "It’s here", ucs2},
		{"emoji stay joined", "👩\u200d💻\u00a0ok", "👩\u200d💻 ok", ucs2},
		{"words of Khmer stay apart", "ខ្មែរ\u200bខ្មែរ", "ខ្មែរ\u200bខ្មែរ", ucs2},
		{"a wide blank stays wide", "漢\u3000字", "漢\u3000字", ucs2},
		{"Korean letters become one each", "\u1112\u1161\u11ab", "한", ucs2},
		{"nothing to be seen", "\u200b", "\u200b", ucs2},
	} {
		b, err := Kind{}.Prepare(map[string]any{"text": test.text})
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		var got content
		if err := json.Unmarshal(b, &got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(content{Text: test.want, Encoding: test.encoding, Segments: 1}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

// The length limit is exact in every encoding.
func TestKind_PrepareLimit(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		unit string
		fits int
	}{{"a", 1530}, {"€", 760}, {"漢", 670}, {"🎉", 330}} {
		content, err := Kind{}.Prepare(map[string]any{"text": strings.Repeat(test.unit, test.fits)})
		if err != nil {
			t.Errorf("%d × %s: %v", test.fits, test.unit, err)
			continue
		}
		if n := notifier.Segments(notifier.ChannelSMS, content); n != maxSegments {
			t.Errorf("%d × %s: got %d segments, want %d", test.fits, test.unit, n, maxSegments)
		}
		_, err = Kind{}.Prepare(map[string]any{"text": strings.Repeat(test.unit, test.fits+1)})
		var e *notifier.Error
		if !errors.As(err, &e) || e.Code != notifier.CodePayloadTooLarge {
			t.Errorf("%d × %s: got %v, want it to be too large", test.fits+1, test.unit, err)
			continue
		}
		if diff := cmp.Diff(map[string]any{"channel": "sms", "size": 11, "limit": 10}, e.Details); diff != "" {
			t.Errorf("%d × %s: details (-want +got):\n%s", test.fits+1, test.unit, diff)
		}
	}
}

func FuzzPrepare(f *testing.F) {
	for _, s := range []string{"a", "{{.x}}", "a\r\nTo: b", "a&To=+1", "a%0d%0a", "a\u2028b", "<b>", "a\n", "a" + strings.Repeat("\n", 2000)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		b, err := Kind{}.Prepare(map[string]any{"text": text})
		if err != nil {
			return
		}
		want := strings.TrimRight(normalizeText(text), "\r\n")
		var c content
		if err := json.Unmarshal(b, &c); err != nil || c.Text != want || normalizeText(c.Text) != c.Text {
			t.Errorf("%q: stored as %q, %v", text, c.Text, err)
		}
		// Ten segments never exceed Twilio's limit of 1,600 characters.
		if n := len([]rune(c.Text)); n > 1600 {
			t.Errorf("%d characters passed", n)
		}
	})
}

func TestConfig_Validate(t *testing.T) {
	t.Parallel()
	good := Config{Provider: "twilio", AccountSID: testSID, AuthToken: testToken, From: "+15005550006"}
	for _, from := range []string{"+15005550006", "12345", "MG0123456789abcdef0123456789abcdef", "Shop", "My Shop-1", "A&B_c+d"} {
		c := good
		c.From = from
		if wrong := c.Validate(); len(wrong) > 0 {
			t.Errorf("from %q: %v", from, wrong)
		}
	}
	for field, edit := range map[string][]func(*Config){
		"provider":    {func(c *Config) { c.Provider = "" }, func(c *Config) { c.Provider = "nexmo" }},
		"account_sid": {func(c *Config) { c.AccountSID = "" }, func(c *Config) { c.AccountSID = "SK" + testSID[2:] }, func(c *Config) { c.AccountSID += "/x" }},
		"auth_token":  {func(c *Config) { c.AuthToken = "" }, func(c *Config) { c.AuthToken = testToken + " x" }, func(c *Config) { c.AuthToken = testToken + "\n" }},
		"from": {func(c *Config) { c.From = "" }, func(c *Config) { c.From = "15005550006000" }, func(c *Config) { c.From = "TwelveLetter" },
			func(c *Config) { c.From = " Shop" }, func(c *Config) { c.From = "Café" }, func(c *Config) { c.From = "MG0123" + strings.Repeat("x", 28) }},
		"endpoint":      {func(c *Config) { c.Endpoint = "http://127.0.0.1:1" }, func(c *Config) { c.Endpoint = "https://proxy/x" }},
		"max_in_flight": {func(c *Config) { c.AccountConfig = channels.AccountConfig{MaxInFlight: -1} }},
	} {
		for i, e := range edit {
			c := good
			e(&c)
			wrong := c.Validate()
			if len(wrong) != 1 || wrong[0].Field != field {
				t.Errorf("%s, %d: got %v", field, i, wrong)
				continue
			}
			if strings.Contains(wrong[0].Message, testToken) {
				t.Errorf("%s, %d: the token is in the message", field, i)
			}
			if _, err := New(c); err == nil {
				t.Errorf("%s, %d: New took it", field, i)
			}
		}
	}
}

func TestKind_CheckAddress_DecimalPoint(t *testing.T) {
	t.Parallel()
	for value, isDecimal := range map[string]bool{
		"+12025550143.0": true, "+12025550143.00": true, " +12025550143.0 ": true, "+44 7700900123.0": true,
		"tel:+12025550143.0": true, "0012025550143.0": true,
		"+1.2025550140": false, "+1202555.0143": false, "+33 6.12.34.56.00": false, "+49.30.1234567.0": false, "+49301234567-0": false,
	} {
		err := (Kind{}).CheckAddress(notifier.Address{Value: value})
		if (err != nil) != isDecimal || isDecimal && !strings.Contains(err.Error(), "decimal number") {
			t.Errorf("%q: got %v, want an error about a decimal number: %t", value, err, isDecimal)
		}
	}
}
