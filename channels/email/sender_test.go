package email_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

func startServer(t *testing.T) *simulate.Server {
	t.Helper()
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func newDelivery(t *testing.T, fields map[string]any) *notifier.Delivery {
	t.Helper()
	c, err := email.Kind{}.Prepare(fields)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	return &notifier.Delivery{
		ID:      notifier.DeliveryID{Notification: notifier.NewID(now, 1, [8]byte{1}), Ordinal: 1},
		Address: notifier.Address{Value: "ann@example.com"}, Content: c, AcceptedAt: now,
		EffectKey: notifier.EffectKey("default", "order-1", notifier.ChannelEmail, "ann@example.com"),
	}
}

func smallDelivery(t *testing.T) *notifier.Delivery {
	t.Helper()
	return newDelivery(t, map[string]any{"subject": "Hello", "text": "Hello"})
}

func sendAttempt(t *testing.T, s *email.Sender, d *notifier.Delivery, timeout time.Duration, look func() error) channels.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return s.Send(ctx, &channels.Call{Delivery: d, Fence: 1, Guard: &channels.Guard{BeforeSend: look}})
}

// If the server disconnects during an email that exceeds the socket buffers, the email's end was provably not sent.
func TestSend_BreaksInTheContent(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultCloseBeforeDot}})
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	looked := false
	got := sendAttempt(t, sender, newDelivery(t, map[string]any{"subject": "Hello", "text": strings.Repeat("0123456789\n", 900_000)}),
		2*time.Minute, func() error { looked = true; return nil })
	if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonUnreachable {
		t.Errorf("got %+v, want not_sent, unreachable", got)
	}
	if looked {
		t.Error("the gate was asked, although the content had not left")
	}
}

// The pre-send check runs just before the final dot. If it fails, the email is aborted.
func TestSend_GuardBlocksLargeEmail(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	got := sendAttempt(t, sender, newDelivery(t, map[string]any{"subject": "Hello", "text": strings.Repeat("0123456789\n", 100_000)}),
		2*time.Minute, func() error { return errors.New("too late") })
	if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonGate {
		t.Errorf("got %+v, want not_sent, gate", got)
	}
	if e := s.Effects(); len(e) != 0 {
		t.Errorf("the server has %+v", e)
	}
}

// An attempt that is cancelled while awaiting the reply to the complete email ends at once as unknown.
func TestSend_CancelledAfterTheDot(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultHang}})
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan channels.Result, 1)
	go func() {
		done <- sender.Send(ctx, &channels.Call{Delivery: smallDelivery(t), Fence: 1, Guard: &channels.Guard{}})
	}()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for len(s.Effects()) == 0 {
		<-tick.C
	}
	cancel()
	if got := <-done; got.Outcome != notifier.OutcomeUnknown || got.Reason != notifier.ReasonReplyLost {
		t.Errorf("got %+v, want unknown, reply_lost", got)
	}
}

// proxy forwards and counts connections, terminating TLS if it has a configuration.
type proxy struct {
	net.Listener
	to  string
	tls *tls.Config

	mu    sync.Mutex
	count int
	open  []net.Conn
}

func startProxy(t *testing.T, to string, c *tls.Config) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{Listener: l, to: to, tls: c}
	t.Cleanup(func() { _ = l.Close(); p.closeConnections() })
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go p.forward(nc)
		}
	}()
	return p
}

func (p *proxy) forward(nc net.Conn) {
	if p.tls != nil {
		nc = tls.Server(nc, p.tls)
	}
	up, err := net.Dial("tcp", p.to)
	if err != nil {
		_ = nc.Close()
		return
	}
	p.mu.Lock()
	p.count++
	p.open = append(p.open, nc, up)
	p.mu.Unlock()
	go func() { _, _ = io.Copy(up, nc); _ = up.Close() }()
	_, _ = io.Copy(nc, up)
	_ = nc.Close()
}

func (p *proxy) closeConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.open {
		_ = c.Close()
	}
	p.open = nil
}

func (p *proxy) connectionCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count
}

// Emails reuse one connection. If the server closes it, the sender reconnects without sending a duplicate.
func TestSend_KeepsConnections(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	p := startProxy(t, s.SMTPAddr(), nil)
	cfg := simulatedAccount(s)
	cfg.Endpoint = "smtp://" + p.Addr().String()
	sender := openSender(t, cfg)
	defer sender.Close()
	for i := range 3 {
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
			t.Fatalf("mail %d: got %+v, want sent", i, got)
		}
	}
	if n := p.connectionCount(); n != 1 {
		t.Errorf("three mails took %d connections, want 1", n)
	}
	p.closeConnections()
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
		t.Errorf("after the cut: got %+v, want sent", got)
	}
	if n := p.connectionCount(); n != 2 {
		t.Errorf("got %d connections, want 2", n)
	}
	if e := s.Effects(); len(e) != 4 {
		t.Errorf("the server has %d mails, want 4", len(e))
	}
}

// The sender reconnects if the server closes a pooled connection with 421.
func TestSend_ServerClosesPooledConnection(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
		t.Fatalf("got %+v, want sent", got)
	}
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Channel: "email", Stage: simulate.StageMail, Status: 421, Times: 1}})
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
		t.Errorf("got %+v, want sent", got)
	}
}

func TestSend_TLS(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	f := s.Files()
	cert, err := tls.LoadX509KeyPair(f.CertFile, f.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	implicit := startProxy(t, email.Plain(t, s), &tls.Config{Certificates: []tls.Certificate{cert}})
	with := func(mode, ca, addr string) email.Config {
		c := simulatedAccount(s)
		c.TLS, c.CAFile = mode, ca
		if addr != "" {
			c.Endpoint = "smtp://" + addr
		}
		return c
	}
	for _, tt := range []struct {
		name string
		cfg  email.Config
		want notifier.Outcome
	}{
		{"starttls", with("starttls", f.CAFile, ""), notifier.OutcomeSent},
		{"starttls by default", with("", f.CAFile, ""), notifier.OutcomeSent},
		{"starttls, unknown authority", with("starttls", "", ""), notifier.OutcomeNotSent},
		{"implicit", with("implicit", f.CAFile, implicit.Addr().String()), notifier.OutcomeSent},
		{"implicit, unknown authority", with("implicit", "", implicit.Addr().String()), notifier.OutcomeNotSent},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			sender := openSender(t, tt.cfg)
			defer sender.Close()
			for range 2 { // on a new and on a pooled connection
				if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != tt.want {
					t.Errorf("got %+v, want %v", got, tt.want)
				} else if tt.cfg.CAFile == "" && !strings.Contains(got.ProviderStatus, "set ca_file") {
					t.Errorf("got %q, want the advice to set ca_file", got.ProviderStatus)
				}
			}
		})
	}
}

// Replies without text are accepted before and after STARTTLS, and during a live check.
func TestSend_RepliesWithoutText(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultTerse}})
	cfg := simulatedAccount(s)
	cfg.TLS, cfg.CAFile = "starttls", s.Files().CAFile
	sender := openSender(t, cfg)
	defer sender.Close()
	if err := sender.Check(t.Context()); err != nil {
		t.Errorf("check: %v", err)
	}
	for range 2 { // on a new and on a pooled connection
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
			t.Errorf("got %+v, want sent", got)
		}
	}
	if n := len(s.Effects()); n != 2 {
		t.Errorf("the server has %d mails, want 2", n)
	}
}

// A server without STARTTLS receives neither the password nor the email.
func TestSend_StartTLSIsRequired(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	heard := make(chan string, 2)
	go func() {
		nc, err := l.Accept()
		if err != nil {
			return
		}
		defer nc.Close()
		_, _ = io.WriteString(nc, "220 old\r\n")
		b := make([]byte, 1024)
		n, _ := nc.Read(b)
		heard <- string(b[:n])
		_, _ = io.WriteString(nc, "250-old\r\n250 AUTH PLAIN\r\n")
		m, _ := nc.Read(b[n:])
		heard <- string(b[n : n+m])
	}()
	u := url.URL{Scheme: "smtp", User: url.UserPassword("user", "secret"), Host: l.Addr().String()}
	sender := openSender(t, email.Config{SMTP: u.String(), From: "no-reply@example.com"})
	defer sender.Close()
	if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeNotSent {
		t.Errorf("got %+v, want not_sent", got)
	}
	if got := <-heard; !strings.HasPrefix(got, "EHLO ") || strings.Contains(got, "localhost") {
		t.Errorf("the server heard %q, want EHLO with a name that says something", got)
	}
	if got := <-heard; got != "" {
		t.Errorf("the server heard %q after EHLO, want nothing", got)
	}
}

// Servers echo the recipient's address in upper or lower case. ProviderStatus must redact it, because it is shown to
// users who are not allowed to see addresses.
func TestSend_StatusWithoutTheMailbox(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	for _, tt := range []struct {
		stage, reason, want string
		status              int
	}{
		{simulate.StageRcpt, "5.1.1 <Ann@Example.com>: User unknown", "550 5.1.1 <a…m>: User unknown", 550},
		{simulate.StageDot, "2.0.0 <ann@example.com> Ok", "250 2.0.0 <a…m> Ok", 250},
	} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Channel: "email", Stage: tt.stage, Status: tt.status, Reason: tt.reason, Times: 1}})
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.ProviderStatus != tt.want {
			t.Errorf("%s: got %q, want %q", tt.stage, got.ProviderStatus, tt.want)
		}
	}
}

// If the server rejects a template's From address, the account's other emails are still sent.
func TestSend_SenderRefused(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	for from, alone := range map[string]bool{"": false, "Digest <digest@example.net>": true} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Channel: "email", Stage: simulate.StageMail, Status: 553, Reason: "5.7.1 Not owned by user", Times: 1}})
		fields := map[string]any{"subject": "Hello", "text": "Hello"}
		if from != "" {
			fields["from"] = from
		}
		if got := sendAttempt(t, sender, newDelivery(t, fields), 2*time.Minute, nil); got.Reason != notifier.ReasonBadCredentials || got.AddressOnly != alone {
			t.Errorf("from %q: got %+v, want bad_credentials, of it alone: %v", from, got, alone)
		}
	}
}

// The server's message ID is recorded, because its logs and events refer to it.
func TestSend_ReportsTheServersID(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	for reply, want := range map[string]string{
		"2.0.0 Ok: queued as 4F2A1":                                       "4F2A1",
		"Ok: queued as kzX1-abc_Q":                                        "kzX1-abc_Q",
		"Ok 0102018f3a5b7c9d-5f0f9a52-1111-4c6d-8f0a-3c2f9d1e7b6a-000000": "0102018f3a5b7c9d-5f0f9a52-1111-4c6d-8f0a-3c2f9d1e7b6a-000000",
		"OK id=1rAbcD-0001ab-2F":                                          "1rAbcD-0001ab-2F",
		"2.0.0 OK  1764553976 a640c23a62f3a-59699.20 - gsmtp":             "a640c23a62f3a-59699.20",
		"2.0.0 OK <DB9P1@DB9P1.EURP190.PROD.OUTLOOK.COM> [Hostname=DB9P1.EURP190.PROD.OUTLOOK.COM]": "DB9P1@DB9P1.EURP190.PROD.OUTLOOK.COM",
		"2.0.0 <ann@example.com> Ok": "",
		"Great success":              "",
		"2.0.0 Ok":                   "",
	} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Channel: "email", Stage: simulate.StageDot, Status: 250, Reason: reply}})
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent || got.ProviderID != want {
			t.Errorf("%s: got %+v, want sent, %q", reply, got, want)
		}
	}
}

// A quoted local part is sent and compared with minimal quoting.
func TestSend_QuotedLocalPart(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	for address, want := range map[string]string{
		`"ann..b."@example.com`:   `"ann..b."@example.com`,
		`"ann\  lee"@example.com`: `"ann  lee"@example.com`,
		`"a\"b\\c,d"@example.com`: `"a\"b\\c,d"@example.com`,
		`"a\nn"@example.com`:      `ann@example.com`,
		`".ann"@bücher.example`:   `".ann"@xn--bcher-kva.example`,
	} {
		d := newDelivery(t, map[string]any{"subject": "Hello", "text": "Hello", "from": address, "reply_to": "Ann <" + address + ">"})
		d.Address.Value = address
		if got := sendAttempt(t, sender, d, 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
			t.Fatalf("%s: got %+v, want sent", address, got)
		}
		effects := s.Effects()
		if got := effects[len(effects)-1].Address; got != want || notifier.Folded(address) != want {
			t.Errorf("%s: sent to %s and compared as %s, want %s", address, got, notifier.Folded(address), want)
		}
	}
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: simulate.StageRcpt, Status: 550, Reason: "5.1.1 <ann..b.@example.com>"}})
	d := smallDelivery(t)
	d.Address.Value = `"ann..b."@example.com`
	if got := sendAttempt(t, sender, d, 2*time.Minute, nil); strings.Contains(got.ProviderStatus, "ann..b") {
		t.Errorf("got %q, want the address redacted", got.ProviderStatus)
	}
}

// Large messages bypass go-smtp's writer, and must still have their leading dots escaped.
func TestSend_LeadingDotsInALargeMessage(t *testing.T) {
	t.Parallel()
	received := make(chan string, 2)
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir(), Arrived: func(e simulate.Entry) { received <- e.Text }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	sender := openSender(t, simulatedAccount(s))
	defer sender.Close()
	text := strings.Repeat(".\r\n..\r\n.QUIT\r\nline\r\n", 1000) + "."
	if got := sendAttempt(t, sender, newDelivery(t, map[string]any{"subject": "Dots", "text": text}), time.Minute, nil); got.Outcome != notifier.OutcomeSent {
		t.Fatalf("got %+v, want sent", got)
	}
	if _, body, _ := strings.Cut(<-received, "\r\n\r\n"); body != text+"\r\n" {
		t.Errorf("the server received a different text of %d bytes, want %d", len(body), len(text)+2)
	}
}
