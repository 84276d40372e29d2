package email

import (
	"mime"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
)

func TestWrite_UnsubscribeLinkInHeaders(t *testing.T) {
	t.Parallel()
	const base = "https://notify.example.com/unsubscribe/"
	slot := base + channels.UnsubscribeSlot
	mailbox := `"` + slot + `" <a@shop.example>`
	c := content{Subject: "Stop: " + slot, Text: "t", From: mailbox, ReplyTo: mailbox,
		Headers: map[string]string{"X-Link": slot, "X-Encoded": "é " + slot, "X-Long": strings.Repeat("x", 800) + slot}}
	if err := c.check(); err != nil {
		t.Fatal(err)
	}
	for _, link := range []string{base + "short", base + strings.Repeat("t", 500)} {
		m, raw := buildAndParse(t, c, channels.Call{Delivery: &testDelivery, Fence: 1, Unsubscribe: link})
		for _, name := range []string{"Subject", "From", "Reply-To", "X-Link", "X-Encoded", "X-Long"} {
			if got, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get(name)); err != nil || !strings.Contains(got, link) {
				t.Errorf("%s: got %q, %v, want it to contain %s", name, got, err, link)
			}
		}
		if got := m.Header.Get("X-Link"); got != link {
			t.Errorf("X-Link: got %q, want the link without encoding", got)
		}
		for line := range strings.SplitSeq(string(raw), crlf) {
			if len(line) > 998 {
				t.Errorf("got a line of %d bytes, want at most 998", len(line))
			}
		}
	}
}
