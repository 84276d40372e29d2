package email

import (
	"bytes"
	"mime"
	"net/mail"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// The id_header and key_header settings produce the headers that each provider needs.
func TestWrite_OwnHeaders(t *testing.T) {
	t.Parallel()
	id, key := testDelivery.ID.String(), testDelivery.EffectKey
	for header, want := range map[string]string{
		"X-PM-Metadata-delivery":                           id, // Postmark
		`X-Mailgun-Variables: {"delivery": "{id}"}`:        `{"delivery": "` + id + `"}`,
		`X-SMTPAPI: {"unique_args": {"delivery": "{id}"}}`: `{"unique_args": {"delivery": "` + id + `"}}`, // SendGrid
		"X-SES-MESSAGE-TAGS:delivery={id}":                 "delivery=" + id,
	} {
		cfg := Config{SMTP: "smtp://127.0.0.1", From: "no-reply@shop.example", IDHeader: header, KeyHeader: "Resend-Idempotency-Key"}
		s, err := New(cfg)
		if err != nil {
			t.Fatalf("%s: %v", header, err)
		}
		var first []byte
		for fence := range int64(2) {
			m, err := s.buildMessage(&content{Subject: "s", Text: "t"}, &channels.Call{Delivery: &testDelivery, Fence: fence + 1})
			if err != nil {
				t.Fatal(err)
			}
			parsed, err := mail.ReadMessage(bytes.NewReader(m.bytes))
			if err != nil {
				t.Fatal(err)
			}
			name, _, _ := strings.Cut(header, ":")
			if got := parsed.Header.Get(name); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
			if got := parsed.Header.Get("Resend-Idempotency-Key"); got != key {
				t.Errorf("the key: got %q, want %q", got, key)
			}
			if first = append(first, m.bytes...); fence == 1 && !bytes.Equal(m.bytes, first[:len(m.bytes)]) {
				t.Errorf("the attempts differ:\n%s", first)
			}
		}
	}
}

// Emails with an unsubscribe link have a List-Id.
func TestWrite_ListID(t *testing.T) {
	t.Parallel()
	d := testDelivery
	d.Type = "weekly_digest"
	if m, _ := buildAndParse(t, content{Subject: "s", Text: "t"}, channels.Call{Delivery: &d, Unsubscribe: link}); m.Header.Get("List-Id") != "<weekly_digest.shop.example>" {
		t.Errorf("got %q", m.Header.Get("List-Id"))
	}
	if m, _ := buildAndParse(t, content{Subject: "s", Text: "t"}, channels.Call{Delivery: &d}); m.Header.Get("List-Id") != "" {
		t.Errorf("without unsubscribe: got %q, want none", m.Header.Get("List-Id"))
	}
}

// A header line with an RFC 2047 encoded word has at most 76 characters, including the field name (section 2), and
// decodes to the original text.
func TestWrite_LinesOfEncodedWords(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"Müller, Söhne & \"Co\" <x>", strings.Repeat("ü", 60), strings.Repeat("📦", 30), strings.Repeat("long text é ", 12),
		"a" + strings.Repeat("日本語", 15), strings.Repeat("x", 80)} {
		d := testDelivery
		d.Address = notifier.Address{Value: "ann@example.com", Name: text}
		b := mustBuildMessage(t, content{Subject: text, Text: "t", From: `"` + strings.ReplaceAll(text, `"`, `\"`) + `" <a@shop.example>`, ReplyTo: "Café Ä <a@shop.example>"}, d, 1)
		for line := range strings.SplitSeq(string(b), "\r\n") {
			if strings.Contains(line, "=?") && len(line) > 76 {
				t.Errorf("%d characters: %s", len(line), line)
			}
		}
		m, err := mail.ReadMessage(bytes.NewReader(b))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject")); err != nil || got != text {
			t.Errorf("subject: got %q %v, want %q", got, err, text)
		}
		for _, field := range []string{"To", "From"} {
			if got, err := m.Header.AddressList(field); err != nil || len(got) != 1 || got[0].Name != text {
				t.Errorf("%s: got %v %v, want %q", field, got, err, text)
			}
		}
	}
}
