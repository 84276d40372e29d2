package email

import (
	"bytes"
	"encoding/base64"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/request"
)

// buildAndCheckEmail builds an email twice, checks its size and lines, and parses it.
func buildAndCheckEmail(t *testing.T, s *Sender, c content, files ...notifier.Attachment) *mail.Message {
	t.Helper()
	d := testDelivery
	d.Terms.Attachments = len(files) > 0
	var out [2]bytes.Buffer
	for i := range out {
		m, err := s.buildMessage(&c, &channels.Call{Delivery: &d, Attachments: &files})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.writeTo(&out[i]); err != nil || m.size() != int64(out[i].Len()) {
			t.Fatalf("wrote %d of %d bytes: %v", out[i].Len(), m.size(), err)
		}
	}
	if out[0].String() != out[1].String() {
		t.Error("two attempts differ")
	}
	for line := range strings.SplitSeq(out[0].String(), crlf) {
		if len(line) > 998 || !isASCII(line) || strings.ContainsAny(line, crlf) {
			t.Errorf("invalid line %q", line)
		}
	}
	parsed, err := mail.ReadMessage(&out[0])
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// mimeStructure returns the structure and the files of a MIME entity, using the standard library.
func mimeStructure(t *testing.T, h textproto.MIMEHeader, body io.Reader) (shape string, files []notifier.Attachment) {
	t.Helper()
	media, params, _ := mime.ParseMediaType(h.Get("Content-Type"))
	if disposition, file, err := mime.ParseMediaType(h.Get("Content-Disposition")); err == nil {
		data, err := io.ReadAll(base64.NewDecoder(base64.StdEncoding, body))
		if err != nil || len(file) != 1 || len(h) != 3+len(h["Content-Id"]) {
			t.Errorf("file with headers %v: %v", h, err)
		}
		if name, err := new(mime.WordDecoder).DecodeHeader(params["name"]); err != nil || name != file["filename"] {
			t.Errorf("got name %q, %v, want %q", name, err, file["filename"])
		}
		delete(params, "name")
		return disposition, []notifier.Attachment{{Filename: file["filename"], ContentType: mime.FormatMediaType(media, params), ContentID: strings.Trim(h.Get("Content-ID"), "<>"), Content: data}}
	}
	top, subtype, _ := strings.Cut(media, "/")
	if top != "multipart" {
		return subtype, nil
	}
	var shapes []string
	for parts := multipart.NewReader(body, params["boundary"]); ; {
		part, err := parts.NextPart()
		if err == io.EOF {
			return subtype + "(" + strings.Join(shapes, " ") + ")", files
		} else if err != nil {
			t.Fatal(err)
		}
		shape, more := mimeStructure(t, part.Header, part)
		shapes, files = append(shapes, shape), append(files, more...)
	}
}

func TestAttachments_Structure(t *testing.T) {
	t.Parallel()
	logo := notifier.Attachment{Filename: "logo.png", ContentType: "image/png", ContentID: "logo", Content: bytes.Repeat([]byte{0, 0xff}, 57)}
	csv := notifier.Attachment{Filename: "März.csv", ContentType: "text/csv; charset=windows-1252", Content: []byte("M\xe4rz\n.\r\n")}
	for want, tc := range map[string]struct {
		text, html string
		files      []notifier.Attachment
	}{
		"mixed(plain attachment attachment)":                        {"t", "", []notifier.Attachment{logo, csv}},
		"related(html inline)":                                      {"", "h", []notifier.Attachment{logo}},
		"mixed(related(alternative(plain html) inline) attachment)": {"t", "h", []notifier.Attachment{logo, csv}},
	} {
		m := buildAndCheckEmail(t, shop, content{Subject: "s", Text: tc.text, HTML: tc.html}, tc.files...)
		if got, files := mimeStructure(t, textproto.MIMEHeader(m.Header), m.Body); got != want || !cmp.Equal(files, tc.files) {
			t.Errorf("got %s with %q, want %s", got, files, want)
		}
	}
}

func TestAttachments_TypeWithNamelessParameter(t *testing.T) {
	t.Parallel()
	const want = "text/calendar; charset=utf-8; method=REQUEST"
	for _, parameter := range []string{"*=utf-8''x", "*0=x", `*0=""`, "*0*=utf-8''x; *1=y"} {
		file := notifier.Attachment{Filename: "a.ics", ContentType: want + "; " + parameter, Content: []byte("x")}
		m := buildAndCheckEmail(t, shop, content{Subject: "s", Text: "t"}, file)
		_, files := mimeStructure(t, textproto.MIMEHeader(m.Header), m.Body)
		if got := files[0].ContentType; got != want {
			t.Errorf("%s: got the type %q, want %q", parameter, got, want)
		}
	}
}

func TestAttachments_NameHeaders(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][2]string{
		"O'Brien.pdf": {`attachment; filename="O'Brien.pdf"`, `application/pdf; name="O'Brien.pdf"`},
		"l'été.pdf":   {`attachment; filename*=utf-8''l%27%C3%A9t%C3%A9.pdf`, `application/pdf; name="=?utf-8?b?bCfDqXTDqS5wZGY=?="`},
	} {
		m := buildAndCheckEmail(t, shop, content{Subject: "s", Text: "t"}, notifier.Attachment{Filename: name, ContentType: "application/pdf; name=other", Content: []byte("x")})
		body, _ := io.ReadAll(m.Body)
		unfolded := strings.ReplaceAll(string(body), "\r\n ", " ")
		if !strings.Contains(unfolded, "Content-Disposition: "+want[0]+"\r\n") || !strings.Contains(unfolded, "Content-Type: "+want[1]+"\r\n") {
			t.Errorf("%s: got\n%s\nwant %q", name, body, want)
		}
	}
}

func TestAttachments_MissingFilesRejectTheEmail(t *testing.T) {
	t.Parallel()
	d := testDelivery
	d.Content, d.Terms.Attachments = []byte(`{"subject":"s","text":"t"}`), true
	s, err := New(Config{SMTP: "smtp://127.0.0.1:1", From: "a@example.com"})
	if err != nil {
		t.Fatal(err)
	}
	res := s.Send(t.Context(), &channels.Call{Delivery: &d, Guard: new(channels.Guard), Attachments: new([]notifier.Attachment)})
	if res.Reason != notifier.ReasonBadContent {
		t.Errorf("got %+v, want bad_content", res)
	}
}

func TestTemplateHeaders(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"BCC", "message-id", "X-Delivery", "Content-Length", "Resent-To", "X: y", "X\r\nBcc", "Ü", ""} {
		if _, err := (Kind{}).Prepare(map[string]any{"subject": "s", "text": "t", "headers": map[string]any{name: "v"}}); err == nil {
			t.Errorf("header %q was accepted", name)
		}
	}
	c := content{Subject: "s", Text: "t"}
	if err := c.setHeaders(map[string]any{"x-id": "other", "X-Number": int64(7), "X-Empty": " ", "X-Null": nil}); err != nil {
		t.Fatal(err)
	}
	h := buildAndCheckEmail(t, &Sender{from: shop.from, id: customHeader{"X-Id", idPlaceholder}}, c).Header
	if !slices.Equal(h["X-Id"], []string{testDelivery.ID.String()}) || h.Get("X-Number") != "7" || h["X-Empty"] != nil || h["X-Null"] != nil {
		t.Errorf("got %v", h)
	}
}

// Any string used in an email either is rejected or survives a round trip, and never injects a header or MIME part.
func FuzzEmailStructure(f *testing.F) {
	for _, s := range []string{"a", "領収書 🎉.pdf", "فاتورة", "קבלה", "रसीद", "Счёт", "\u560d\u560aBcc: x", `a"; filename="b`, "a  b", "a, <x@example.com>",
		"=?utf-8?q?a=0D=0ABcc:_x?=", "%0D%0A", "\xff", "multipart/mixed; boundary=x", "message/rfc822", "text/plain; a*=utf-8''%0D%0ABcc%3Ax",
		strings.Repeat("語", 85), strings.Repeat("🎉", 225), strings.Repeat("x", 900), strings.Repeat("x", 999)} {
		f.Add(s)
	}
	for _, br := range []string{"\r\n", "\n", "\r", "\x00", "\v", "\u0085", "\u2028", "\u2029"} {
		f.Add("語" + br + "Bcc: x@example.com")
		f.Add("a" + br + "--=_" + notifier.Child("mixed", testDelivery.EffectKey)[:32] + br + "Content-Type: text/html" + br + br + "b")
	}
	header := "X" + strings.Repeat("x", 75)
	wantHeaders := []string{"Auto-Submitted", "Cc", "Content-Type", "Date", "From", "Message-Id", "Mime-Version", "Subject", "X-Attempt", "X-Delivery", header}
	f.Fuzz(func(t *testing.T, s string) {
		for place := range 7 {
			v := [7]string{"a.pdf", "application/pdf", "", "value", "Ann", "subject", "text"}
			v[place] = s
			file := notifier.Attachment{Filename: v[0], ContentType: v[1], ContentID: v[2], Content: []byte("x" + s)}
			c := content{Headers: map[string]string{header: strings.TrimSpace(v[3])}, Subject: v[5], Text: v[6],
				Cc: []notifier.Address{{Value: "a@example.com", Name: v[4]}, {Value: "b@example.com"}}}
			if c.check() != nil || (Kind{}).CheckAddress(c.Cc[0]) != nil ||
				request.Check(&notifier.Request{Type: "t", Recipient: "r", Attachments: []notifier.Attachment{file}}) != nil {
				continue
			}
			m := buildAndCheckEmail(t, shop, c, file)
			value, _ := new(mime.WordDecoder).DecodeHeader(m.Header.Get(header))
			cc, _ := m.Header.AddressList("Cc")
			if !slices.Equal(slices.Sorted(maps.Keys(m.Header)), wantHeaders) || value != c.Headers[header] || len(cc) != 2 || cc[0].Name != v[4] {
				t.Errorf("%q: got headers %q", v, m.Header)
			}
			shape, files := mimeStructure(t, textproto.MIMEHeader(m.Header), m.Body)
			if shape != "mixed(plain attachment)" || files[0].Filename != file.Filename || !bytes.Equal(files[0].Content, file.Content) {
				t.Errorf("%q: got %s with %q", v, shape, files)
			}
		}
	})
}

func TestPostmarkKeepsMessageID(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		host, provider string
		headers        map[string]string
		want           []string
	}{
		{"smtp.postmarkapp.com", "", nil, []string{"true"}},
		{"relay.example.com", "postmark", nil, []string{"true"}},
		{"smtp.postmarkapp.com", "", map[string]string{"x-pm-keepid": "false"}, []string{"false"}},
		{"relay.example.com", "", nil, nil},
	} {
		cfg := Config{SMTP: "smtp://" + tc.host, From: "a@example.com", ReceiptProvider: tc.provider}
		if tc.provider != "" {
			cfg.ReceiptSecrets = []string{strings.Repeat("x", 20)}
		}
		s, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if got := buildAndCheckEmail(t, s, content{Subject: "s", Text: "t", Headers: tc.headers}).Header["X-Pm-Keepid"]; !slices.Equal(got, tc.want) {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
