package email_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
)

const loginBurst = 12

// openLoginSender returns an account with a password, and its number of connections. The server calls login for the
// reply to each AUTH, and onRcpt before it accepts a recipient.
func openLoginSender(t *testing.T, login func() string, onRcpt func()) (*email.Sender, *atomic.Int32) {
	t.Helper()
	cfg, connections := startCountingServer(t, func(line string, _ int) string {
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "EHLO":
			return "250-mail.example\r\n250 AUTH PLAIN"
		case "AUTH":
			return login()
		case "RCPT":
			onRcpt()
		}
		return ""
	})
	cfg.SMTP = strings.Replace(cfg.SMTP, "://", "://shop:secret@", 1)
	sender := openSender(t, cfg)
	t.Cleanup(func() { _ = sender.Close() })
	return sender, connections
}

func sendLoginBurst(t *testing.T, sender *email.Sender) []channels.Result {
	results := make([]channels.Result, loginBurst)
	var wg sync.WaitGroup
	for i := range results {
		d := smallDelivery(t)
		wg.Go(func() { results[i] = sendAttempt(t, sender, d, 2*time.Minute, nil) })
	}
	wg.Wait()
	return results
}

// reachesCount reports whether n reaches want within a generous timeout.
func reachesCount(n *atomic.Int32, want int32) bool {
	for end := time.Now().Add(8 * time.Second); n.Load() < want && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	return n.Load() >= want
}

func TestLogin_WrongPasswordIsTriedOncePerBurst(t *testing.T) {
	t.Parallel()
	var failed atomic.Int32
	var fixed atomic.Bool
	allConnected := make(chan struct{})
	sender, connections := openLoginSender(t, func() string {
		if fixed.Load() {
			return "235 2.7.0 Ok"
		}
		<-allConnected
		failed.Add(1)
		return "535 5.7.8 Wrong password"
	}, func() {})
	go func() {
		reachesCount(connections, loginBurst)
		close(allConnected)
	}()
	// The second burst falls into the pause, so it does not even connect.
	for _, got := range append(sendLoginBurst(t, sender), sendLoginBurst(t, sender)...) {
		if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonBadCredentials || got.ProviderStatus != "535 5.7.8 Wrong password" {
			t.Errorf("got %+v, want not_sent, bad_credentials and the server's reply", got)
		}
	}
	// On a slow machine, the first pause can end during the test.
	if failed.Load() > 2 || failed.Load() == 1 && connections.Load() != loginBurst {
		t.Errorf("got %d failed logins on %d connections, want 1 on %d", failed.Load(), connections.Load(), loginBurst)
	}

	fixed.Store(true)
	for end := time.Now().Add(time.Minute); sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil).Outcome != notifier.OutcomeSent; {
		if time.Now().After(end) {
			t.Fatal("no email was sent after the server accepted the password again")
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func TestLogin_WorkingPasswordIsUsedInParallel(t *testing.T) {
	t.Parallel()
	var logins atomic.Int32
	var serial atomic.Bool
	// After the first login, the server replies to nothing until all other logins are in progress together.
	awaitAll := func() {
		if !serial.Load() && !reachesCount(&logins, loginBurst) {
			serial.Store(true)
		}
	}
	sender, _ := openLoginSender(t, func() string {
		if logins.Add(1) > 1 {
			awaitAll()
		}
		return "235 2.7.0 Ok"
	}, awaitAll)
	for _, got := range sendLoginBurst(t, sender) {
		if got.Outcome != notifier.OutcomeSent {
			t.Errorf("got %+v, want sent", got)
		}
	}
	if serial.Load() {
		t.Error("the logins waited for each other although the password had worked")
	}
}

// A lost connection can count toward a ban, in addition to the failed login.
func TestLogin_QuitsAfterAWrongPassword(t *testing.T) {
	t.Parallel()
	var quits atomic.Int32
	cfg, _ := startCountingServer(t, func(line string, _ int) string {
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "EHLO":
			return "250-mail.example\r\n250 AUTH PLAIN"
		case "AUTH":
			return "535 5.7.8 Wrong password"
		case "QUIT":
			quits.Add(1)
		}
		return ""
	})
	cfg.SMTP = strings.Replace(cfg.SMTP, "://", "://shop:secret@", 1)
	sender := openSender(t, cfg)
	defer sender.Close()
	sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil)
	if !reachesCount(&quits, 1) {
		t.Error("the connection was closed without QUIT")
	}
}

func TestLogin_HighPriorityEmailShortensThePause(t *testing.T) {
	t.Parallel()
	sender, _ := openLoginSender(t, func() string { return "235 2.7.0 Ok" }, func() {})
	email.PauseLogins(sender, time.Now().Add(-time.Minute))
	normal, code := smallDelivery(t), smallDelivery(t)
	code.Lane.Priority = notifier.PriorityHigh
	if got := sendAttempt(t, sender, normal, 2*time.Minute, nil); got.Reason != notifier.ReasonBadCredentials {
		t.Errorf("normal priority: got %+v, want bad_credentials", got)
	}
	for _, d := range []*notifier.Delivery{code, normal} {
		if got := sendAttempt(t, sender, d, 2*time.Minute, nil); got.Outcome != notifier.OutcomeSent {
			t.Errorf("priority %q: got %+v, want sent", d.Lane.Priority, got)
		}
	}
}
