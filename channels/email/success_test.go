package email_test

import (
	"bufio"
	"io"
	"maps"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
)

// scriptedServer is an SMTP server with fixed replies, keyed by command, "greeting" or ".". It
// closes the connection after hangUp or an unterminated line.
type scriptedServer struct {
	net.Listener
	replies map[string]string
	// mails counts the emails whose final dot was read.
	mails atomic.Int32
}

const hangUp = "\n(hangs up)"

func startScriptedServer(t *testing.T, replies map[string]string) *scriptedServer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s := &scriptedServer{Listener: l, replies: map[string]string{
		"greeting": "220 mail.example ESMTP\r\n", "EHLO": "250-mail.example\r\n250 AUTH PLAIN\r\n", "AUTH": "235 2.7.0 Ok\r\n",
		"MAIL": "250 2.1.0 Ok\r\n", "RCPT": "250 2.1.5 Ok\r\n", "DATA": "354 Go on\r\n", ".": "250 2.0.0 Ok\r\n",
	}}
	maps.Copy(s.replies, replies)
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go s.serveConn(nc)
		}
	}()
	return s
}

func (s *scriptedServer) serveConn(nc net.Conn) {
	defer nc.Close()
	in, said := bufio.NewReader(nc), "greeting"
	for {
		reply, over := strings.CutSuffix(s.replies[said], hangUp)
		if over {
			reply += "\n"
		}
		if _, err := io.WriteString(nc, reply); over || err != nil || !strings.HasSuffix(reply, "\n") {
			return
		}
		inMail := said == "DATA"
		for said = ""; said == ""; {
			line, err := in.ReadString('\n')
			if err != nil {
				return
			}
			switch line = strings.TrimRight(line, "\r\n"); {
			case !inMail:
				said, _, _ = strings.Cut(line, " ")
			case line == ".":
				s.mails.Add(1)
				said = line
			}
		}
	}
}

// Every form of a success reply sends the email once and leaves the sender usable.
func TestSend_SuccessResponses(t *testing.T) {
	t.Parallel()
	for name, replies := range map[string]map[string]string{
		"digits alone":                    {"greeting": "220\r\n", "AUTH": "235\r\n", "MAIL": "250\r\n", "RCPT": "250\r\n", "DATA": "354\r\n", ".": "250\r\n"},
		"a greeting of several lines":     {"greeting": "220-mail.example ESMTP\r\n220-\r\n220-We do not take spam.\r\n220\r\n"},
		"several lines to everything":     {"AUTH": "235-a\r\n235 b\r\n", "MAIL": "250-a\r\n250 b\r\n", "RCPT": "250-a\r\n250 b\r\n", "DATA": "354-a\r\n354 b\r\n", ".": "250-a\r\n250 b\r\n"},
		"extensions in small letters":     {"EHLO": "250-mail.example\r\n250-size 1000000\r\n250-8bitmime\r\n250 auth login plain\r\n"},
		"extensions in mixed case":        {"EHLO": "250-mail.example\r\n250-Auth Plain\r\n250 Help \r\n"},
		"codes that RFC 5321 has not":     {"greeting": "222 a\r\n", "AUTH": "230 a\r\n", "MAIL": "259 a\r\n", "RCPT": "200 a\r\n", "DATA": "350 a\r\n", ".": "299 a\r\n"},
		"forwarded, or not verified":      {"RCPT": "251 User not local; will forward\r\n", ".": "252 a\r\n"},
		"line feeds alone":                {"greeting": "220 a\n", "EHLO": "250-a\n250 AUTH PLAIN\n", ".": "250 a\n"},
		"text outside of ASCII":           {"greeting": "220 Grüß Gott\r\n", ".": "250 2.0.0 Angenommen für später ✓\r\n"},
		"cut in its text":                 {".": "250 2.0.0 Ok: que"},
		"cut behind its digits":           {".": "250"},
		"cut behind its first line":       {".": "250-2.0.0 Ok\r" + hangUp},
		"cut in its second line":          {".": "250-2.0.0 Ok\r\n250-queu"},
		"cut in the digits of its second": {".": "250-2.0.0 Ok\r\n25"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startScriptedServer(t, replies)
			u := url.URL{Scheme: "smtp", User: url.UserPassword("user", "secret"), Host: s.Addr().String()}
			sender := openSender(t, email.Config{SMTP: u.String(), TLS: "none", From: "no-reply@example.com"})
			defer sender.Close()
			for n := int32(1); n <= 2; n++ {
				if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent || s.mails.Load() != n {
					t.Errorf("mail %d: got %+v and %d mails at the server", n, got, s.mails.Load())
				}
			}
		})
	}
}

// A multiline reply that starts with success and ends with failure is an unknown outcome.
func TestSend_ContradictoryReply(t *testing.T) {
	t.Parallel()
	s := startScriptedServer(t, map[string]string{".": "250-2.0.0 Ok\r\n554 5.7.1 Blocked\r" + hangUp})
	u := url.URL{Scheme: "smtp", User: url.UserPassword("user", "secret"), Host: s.Addr().String()}
	sender := openSender(t, email.Config{SMTP: u.String(), TLS: "none", From: "no-reply@example.com"})
	defer sender.Close()
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeUnknown {
		t.Errorf("got %+v, want unknown", got)
	}
}
