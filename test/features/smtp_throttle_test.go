package features

import (
	"fmt"
	"net"
	"net/textproto"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// throttlingServer is an SMTP server that refuses one command with a rate limit, except in the first few sessions that
// send it. Those sessions are slower than a refusal, as they are over a network.
type throttlingServer struct {
	command, refusal string

	mu         sync.Mutex
	admissions int            // how many more sessions are admitted
	received   map[string]int // by RCPT command
}

func (s *throttlingServer) start(t *testing.T) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go s.serve(textproto.NewConn(conn))
		}
	}()
	return l.Addr().String()
}

func (s *throttlingServer) serve(c *textproto.Conn) {
	defer c.Close()
	admitted := false
	recipient := ""
	for reply := "220 Ready"; c.PrintfLine("%s", reply) == nil; {
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		command, _, _ := strings.Cut(line, " ")
		if command == s.command && !admitted {
			admitted = s.admit()
			if !admitted {
				reply = s.refusal
				continue
			}
		}
		reply = "250 OK"
		switch command {
		case "EHLO":
			reply = "250-Hello\r\n250 AUTH PLAIN"
		case "AUTH":
			reply = "235 Accepted"
		case "RCPT":
			recipient = line
		case "DATA":
			time.Sleep(100 * time.Millisecond)
			_ = c.PrintfLine("354 Continue") // if it fails, so does the read
			if _, err := c.ReadDotBytes(); err != nil {
				return
			}
			s.mu.Lock()
			s.received[recipient]++
			s.mu.Unlock()
		}
	}
}

func (s *throttlingServer) admit() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admissions--
	return s.admissions >= 0
}

func (s *throttlingServer) setAdmissions(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admissions = n
}

// While a mail server refuses further sessions, those that it admitted send the backlog. Afterwards, the account returns
// to its full concurrency.
func TestSMTP_ThrottledSessions(t *testing.T) {
	t.Parallel()
	const maxInFlight, admitted, burst = 6, 3, 24
	for command, refusal := range map[string]string{
		"AUTH": "454 4.7.0 Too many login attempts, please try again later.",
		"MAIL": "451 4.7.1 Rate limit exceeded",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			mail := &throttlingServer{command: command, refusal: refusal, admissions: admitted, received: map[string]int{}}
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, maxInFlight, map[string]string{"news": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
			e2e.ReplaceInConfig(t, dir, sim.SMTPAddr()+`", tls: starttls`, mail.start(t)+`", tls: none`)
			s := e2e.NewServer(t, testkit.Binary(t), dir)
			s.Start()
			sent := 0
			// sendBurst makes a backlog fall due at once, and waits until it has finished.
			sendBurst := func() {
				due := time.Now().Add(time.Second)
				var ids []string
				for range burst {
					m := e2e.MessageTo(sim, "news", "email", sent)
					m.SendAt = due
					ids = append(ids, s.MustSend(m, false))
					sent++
				}
				s.AwaitFinished(ids)
			}
			limit := func() float64 { return s.SumMetricWithLabel("notifier_concurrency_limit", `channel="email"`) }

			sendBurst()
			mail.setAdmissions(1000)
			testkit.Eventually(t, "the concurrency limit is restored", func() bool {
				sendBurst()
				return limit() == maxInFlight
			})

			mail.mu.Lock()
			defer mail.mu.Unlock()
			for n := range sent {
				address := e2e.AddressOf(sim, "email", n)
				if got := mail.received[fmt.Sprintf("RCPT TO:<%s>", address)]; got != 1 {
					t.Errorf("%s got %d emails, want 1", address, got)
				}
			}
		})
	}
}
