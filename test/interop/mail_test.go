//go:build interop

package interop

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// startReplyDroppingProxy starts an SMTP proxy that closes the connection instead of forwarding the first
// acceptance of an email.
func startReplyDroppingProxy(t *testing.T, to string) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	var lost atomic.Bool
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go forwardSMTP(client, to, &lost)
		}
	}()
	return l.Addr().String()
}

func forwardSMTP(client net.Conn, to string, lost *atomic.Bool) {
	defer client.Close()
	server, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer server.Close()
	go func() { _, _ = io.Copy(server, client); _ = server.Close() }()
	replies := bufio.NewReader(server)
	for content := false; ; {
		line, err := replies.ReadString('\n')
		if err != nil || content && lost.CompareAndSwap(false, true) {
			return
		}
		content = strings.HasPrefix(line, "354")
		if _, err := io.WriteString(client, line); err != nil {
			return
		}
	}
}

// startMailpit returns the URL of a new Mailpit's API, and its SMTP address.
func startMailpit(t *testing.T) (web, smtp string) {
	t.Helper()
	web, smtp = "http://"+testkit.FreeAddress(t), testkit.FreeAddress(t)
	startProgram(t, t.TempDir(), installedPath(t, "mailpit"), "--listen", strings.TrimPrefix(web, "http://"), "--smtp", smtp, "--disable-version-check")
	testkit.Eventually(t, "Mailpit answers", func() bool { return requestJSON(t, http.MethodGet, web+"/readyz", "", "", nil) == http.StatusOK })
	return web, smtp
}

// Mailpit parses our email correctly. An email whose reply is lost is sent again with the same Message-ID.
func TestMail_Mailpit(t *testing.T) {
	t.Parallel()
	web, smtp := startMailpit(t)
	lossy := startReplyDroppingProxy(t, smtp)
	s := startService(t, "email", `{smtp: "smtp://`+lossy+`", tls: none, from: "Shop <no-reply@example.com>", allow_private: true}`,
		"subject: \"For {{.name}}\"\ntext: \"Dear {{.name}}\"\nhtml: \"<p>Dear {{.name}}</p>\"\n")
	d := s.sendHello("mail", `{"email": [{"address": "ann@example.com", "name": "Ann, \"the\" Ö"}]}`)
	if d.State != notifier.StateSent || len(d.Attempts) != 2 || d.PossibleEffects != 2 {
		t.Errorf("got %+v, want sent at the second attempt", d)
	}
	var found struct {
		Messages []struct{ ID, MessageID string }
	}
	requestJSON(t, http.MethodGet, web+"/api/v1/messages", "", "", &found)
	if len(found.Messages) != 2 {
		t.Fatalf("Mailpit has %+v, want two copies", found)
	}
	id := found.Messages[0].MessageID
	requestJSON(t, http.MethodGet, web+"/api/v1/search?query="+url.QueryEscape(`message-id:"`+id+`"`), "", "", &found)
	if id == "" || len(found.Messages) != 2 {
		t.Errorf("the search for %q found %+v, want both copies", id, found)
	}
	for _, m := range found.Messages {
		var mail struct {
			From, ReturnPath any
			To               []struct{ Name, Address string }
			Subject          string
			Text, HTML       string
		}
		requestJSON(t, http.MethodGet, web+"/api/v1/message/"+m.ID, "", "", &mail)
		if mail.Subject != "For "+name || strings.TrimSpace(mail.Text) != "Dear "+name || len(mail.To) != 1 ||
			mail.To[0].Name != `Ann, "the" Ö` || mail.To[0].Address != "ann@example.com" || !strings.Contains(mail.HTML, "Zoë 語 🎉 &lt;b&gt;&amp;amp;") {
			t.Errorf("Mailpit reads %+v", mail)
		}
	}
}
