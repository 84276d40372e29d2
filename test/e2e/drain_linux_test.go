package e2e

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// Closing a node's terminal breaks its log output and sends two SIGHUPs, from the shell and the
// kernel. The node then drains as it does after SIGTERM: while a provider request is in flight, it
// reports not ready, but still serves reads and stores notifications for the next process.
func TestServe_RespondsWhileDraining(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	s := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)}))
	closeTerminal := attachTerminal(s)
	// If the tests run under nohup, children inherit an ignored SIGHUP unless the parent handles it.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	s.start()
	signal.Stop(hangups)
	// While the terminal is open, SIGHUP means reload.
	s.reload(t)
	sim.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDelay, Delay: 3 * time.Second}})
	m := message{Key: "a", Type: "note", Recipient: "u", To: addressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}}
	id, err := s.send(m)
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the provider is called", func() bool { return len(sim.Effects()) == 1 })
	closeTerminal()
	ready := strings.TrimPrefix(s.url(), "http://") + "/readyz"
	testkit.Eventually(t, "the node is not ready", func() bool { return statusOf(ready) == http.StatusServiceUnavailable })
	s.hangUp()
	m.Key = "b"
	stored, _, err := s.post(m)
	if err != nil {
		t.Fatalf("a notification during the drain: %v", err)
	}
	if n, ok := s.getNotification(id); !ok || n.State != notifier.StatePending {
		t.Errorf("the first one: got %s, want pending", n.State)
	}
	select {
	case <-s.exited:
	case <-time.After(testkit.Timeout):
		t.Fatal("the node did not exit")
	}
	if !s.cmd.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.cmd.ProcessState)
	}
	if got := len(sim.Effects()); got != 1 {
		t.Errorf("got %d provider requests, want none after the drain began", got)
	}

	// Under nohup, a node keeps running when its terminal closes.
	sim.SetFaults(nil)
	closeTerminal = attachTerminal(s)
	s.wrapper, s.output = "nohup", nil
	s.start()
	for _, n := range s.awaitFinished([]string{id, stored}) {
		if n.State != notifier.StateSent || len(n.Deliveries[0].Attempts) != 1 {
			t.Errorf("after the restart: got %+v, want sent at the first attempt", n)
		}
	}
	if got := len(sim.Effects()); got != 2 {
		t.Errorf("got %d provider requests for two notifications", got)
	}
	m.Key = "c"
	closeTerminal()
	s.reload(t)
	if id, err = s.send(m); err != nil {
		t.Fatal(err)
	}
	if n := s.awaitFinished([]string{id})[0]; n.State != notifier.StateSent {
		t.Errorf("under nohup: got %+v, want sent", n)
	}
}

// attachTerminal makes the next start use a new pseudo-terminal, whose output is copied to the
// server's log until it is closed.
func attachTerminal(s *server) (closeTerminal func()) {
	s.t.Helper()
	log, err := os.OpenFile(filepath.Join(s.dir, "serve.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	window, terminal := openPseudoTerminal(s.t)
	s.output = terminal
	s.starter = func(cmd *exec.Cmd) error {
		cmd.Stdin, cmd.SysProcAttr = terminal, &syscall.SysProcAttr{Setsid: true, Setctty: true}
		return cmd.Start()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer log.Close()
		_, _ = io.Copy(log, window) // returns when the terminal is closed
	}()
	closeTerminal = sync.OnceFunc(func() {
		_ = terminal.Close() // the server keeps its own descriptor
		_ = window.Close()
		<-done
	})
	s.t.Cleanup(closeTerminal)
	return closeTerminal
}
