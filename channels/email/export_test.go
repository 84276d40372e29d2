package email

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/simulate"
)

// Plain starts a proxy that accepts logins without TLS and forwards them to the simulator, which requires TLS. It
// returns the proxy's address.
func Plain(t *testing.T, sim *simulate.Server) string {
	t.Helper()
	accounts := channels.AccountConfig{CAFile: sim.CAFile()}
	trust, err := accounts.TLS()
	if err != nil {
		t.Fatal(err)
	}
	trust.ServerName = "127.0.0.1"
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go forwardConnection(client, sim.SMTPAddr(), trust)
		}
	}()
	return l.Addr().String()
}

func forwardConnection(client net.Conn, to string, trust *tls.Config) {
	defer client.Close()
	up, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer up.Close()
	if startTLS(up, "relay.example") != nil {
		return
	}
	secure := tls.Client(up, trust)
	_, _ = io.WriteString(client, "220 relay.example\r\n")
	go func() { _, _ = io.Copy(secure, client); _ = secure.Close() }()
	_, _ = io.Copy(client, secure)
}

// Answers returns a conformance case for each reply rule and each command to which it applies.
func Answers() []channelstest.Case {
	commands := []struct {
		name string
		at   stage
	}{
		{simulate.StageConnect, stageConnect}, {simulate.StageAuth, stageAuth}, {simulate.StageMail, stageMail},
		{simulate.StageRcpt, stageRcpt}, {simulate.StageData, stageRcpt}, {simulate.StageDot, stageDot},
	}
	var cases []channelstest.Case
	for _, row := range replies {
		code, words := row.code, "5.7.0 No"
		if code == 0 {
			code = 550
		}
		if e := row.enhanced; e != (smtp.EnhancedCode{}) {
			words = fmt.Sprintf("%d.%d.%d No", e[0], e[1], e[2])
		}
		for _, command := range commands {
			if command.at < row.from || command.at > row.to {
				continue
			}
			c := channelstest.Case{
				Name:  fmt.Sprint(command.name, " ", code, " ", words),
				Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: command.name, Status: code, Reason: words},
				Want:  channels.Result{Outcome: row.outcome, Reason: row.reason, AccountWide: row.reason == notifier.ReasonThrottled},
				Fresh: command.at < stageMail,
			}
			if command.at == stageDot {
				c.Received = 1
			}
			if command.at == stageAuth && code == codeBadPassword {
				c.Pause = firstLoginPause
			}
			cases = append(cases, c)
		}
	}
	return cases
}

// PauseLogins puts an idle SMTP account into its longest pause, after a rejection at the given time.
func PauseLogins(s *Sender, rejectedAt time.Time) {
	gate := s.transport.(*smtpTransport).server.logins
	gate.history = loginHistory{rejectedAt: rejectedAt, pause: maxLoginPause}
	gate.rejection = *errWrongPassword
}
