package email

import (
	"bytes"
	"net/mail"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// shop is a sender that only builds messages.
var shop = &Sender{from: &mail.Address{Name: "Shop", Address: "no-reply@shop.example"}}

const link = "https://notify.example.com/unsubscribe/AbC-_9"

func buildAndParse(t *testing.T, c content, call channels.Call) (*mail.Message, []byte) {
	t.Helper()
	m, err := shop.buildMessage(&c, &call)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := mail.ReadMessage(bytes.NewReader(m.bytes))
	if err != nil {
		t.Fatal(err)
	}
	return parsed, m.bytes
}

func TestWrite_Unsubscribe(t *testing.T) {
	t.Parallel()
	slot := "https://notify.example.com/unsubscribe/" + channels.UnsubscribeSlot
	c := content{Subject: "s", Text: "No more: " + slot + "\n", HTML: `<a href="` + slot + `">No more</a>`}
	m, first := buildAndParse(t, c, channels.Call{Delivery: &testDelivery, Fence: 1, Unsubscribe: link})
	for name, want := range map[string]string{"List-Unsubscribe": "<" + link + ">", "List-Unsubscribe-Post": "List-Unsubscribe=One-Click"} {
		if got := m.Header[name]; len(got) != 1 || got[0] != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got := decodeBodies(t, first); got[0] != "No more: "+link+"\n" || got[1] != `<a href="`+link+`">No more</a>` {
		t.Errorf("got %q, want the link in both", got)
	}
	_, again := buildAndParse(t, c, channels.Call{Delivery: &testDelivery, Fence: 2, Unsubscribe: link})
	if got := bytes.Replace(again, []byte("X-Attempt: 2\r\n"), []byte("X-Attempt: 1\r\n"), 1); !bytes.Equal(first, got) {
		t.Errorf("got\n%s\nand\n%s", first, again)
	}
	if m, _ := buildAndParse(t, c, channels.Call{Delivery: &testDelivery, Fence: 1}); m.Header["List-Unsubscribe"] != nil || m.Header["List-Unsubscribe-Post"] != nil {
		t.Errorf("without a link: got %v", m.Header)
	}
}

// Emails with the same collapse ID form a thread by referencing one fictitious parent message per recipient.
func TestWrite_Thread(t *testing.T) {
	t.Parallel()
	thread := func(key, collapse, address string) string {
		d := testDelivery
		d.EffectKey, d.CollapseID, d.Address.Value = notifier.Child(key), collapse, address
		if collapse == "" {
			d.CollapseID = d.EffectKey // the default at acceptance
		}
		m, _ := buildAndParse(t, content{Subject: "s", Text: "t"}, channels.Call{Delivery: &d, Fence: 1})
		if m.Header.Get("Message-Id") == m.Header.Get("References") {
			t.Errorf("%s refers to itself", key)
		}
		return m.Header.Get("References")
	}
	first := thread("order-42/paid", "order-42", "ann@example.com")
	if !strings.HasPrefix(first, "<") || !strings.HasSuffix(first, "@shop.example>") {
		t.Errorf("got %q, want a message id of the sender's", first)
	}
	if got := thread("order-42/shipped", "order-42", "Ann@example.com"); got != first {
		t.Errorf("the next: got %q, want %q", got, first)
	}
	for what, got := range map[string]string{
		"another id":      thread("order-43/paid", "order-43", "ann@example.com"),
		"another mailbox": thread("order-42/paid", "order-42", "bob@example.com"),
	} {
		if got == first || got == "" {
			t.Errorf("%s: got %q, want a thread of its own", what, got)
		}
	}
	if got := thread("order-42/paid", "", "ann@example.com"); got != "" {
		t.Errorf("no collapse id: got %q, want no thread", got)
	}
}

// FuzzListHeaders checks that any link, collapse ID and text yield the right headers or an error.
func FuzzListHeaders(f *testing.F) {
	f.Add(link, "order-42", "text")
	f.Add("https://x.example/a\r\nBcc: bob@example.com", "a\r\nb", "a")
	f.Add("https://x.example/a>, <mailto:bob@example.com", "\x00", channels.UnsubscribeSlot)
	f.Add("https://x.example/ /", ">", "")
	f.Add(strings.Repeat("a", 951), "é", "b")
	f.Add(link, "order-42", "")
	f.Fuzz(func(t *testing.T, link, collapse, body string) {
		d := testDelivery
		d.CollapseID = collapse
		c := content{Subject: "s", Text: body, HTML: "h"}
		if c.check() != nil {
			return
		}
		m, err := shop.buildMessage(&c, &channels.Call{Delivery: &d, Fence: 1, Unsubscribe: link})
		if err != nil {
			if len(link) <= maxLink && !strings.ContainsFunc(link, func(r rune) bool { return r <= ' ' || r > '~' || r == '<' || r == '>' }) {
				t.Fatalf("%q: %v", link, err)
			}
			return
		}
		parsed, err := mail.ReadMessage(bytes.NewReader(m.bytes))
		if err != nil {
			t.Fatal(err)
		}
		want := 10
		if link != "" {
			want += 2
			if got := parsed.Header.Get("List-Unsubscribe"); got != "<"+link+">" {
				t.Errorf("got %q, want <%s>", got, link)
			}
		}
		if collapse != "" {
			want++
		}
		if body == "" { // an email with one part has that part's Content-Transfer-Encoding
			want++
		}
		if len(parsed.Header) != want {
			t.Errorf("got the headers %v, want %d", parsed.Header, want)
		}
		for line := range bytes.SplitSeq(m.bytes, []byte("\r\n")) {
			if len(line) > 998 || bytes.ContainsAny(line, "\r\n\x00") {
				t.Fatalf("the line %q cannot be sent", line)
			}
		}
	})
}
