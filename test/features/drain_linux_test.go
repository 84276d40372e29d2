package features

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
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Closing a node's terminal breaks its log output and sends two SIGHUPs, from the shell and the
// kernel. The node then drains as it does after SIGTERM: while a provider request is in flight, it
// reports not ready, but still serves reads and stores notifications for the next process.
func TestServe_RespondsWhileDraining(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	closeTerminal := attachTerminal(s)
	// If the tests run under nohup, children inherit an ignored SIGHUP unless the parent handles it.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	s.Start()
	signal.Stop(hangups)
	// While the terminal is open, SIGHUP means reload.
	s.Reload(t)
	sim.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDelay, Delay: 3 * time.Second}})
	m := e2e.Message{Key: "a", Type: "note", Recipient: "u", To: e2e.AddressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}}
	id, err := s.Send(m)
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the provider is called", func() bool { return len(sim.Effects()) == 1 })
	closeTerminal()
	ready := strings.TrimPrefix(s.URL(), "http://") + "/readyz"
	testkit.Eventually(t, "the node is not ready", func() bool { return e2e.StatusOf(ready) == http.StatusServiceUnavailable })
	s.HangUp()
	m.Key = "b"
	stored, _, err := s.Post(m)
	if err != nil {
		t.Fatalf("a notification during the drain: %v", err)
	}
	if n, ok := s.GetNotification(id); !ok || n.State != notifier.StatePending {
		t.Errorf("the first one: got %s, want pending", n.State)
	}
	select {
	case <-s.Exited:
	case <-time.After(testkit.Timeout):
		t.Fatal("the node did not exit")
	}
	if !s.Cmd.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.Cmd.ProcessState)
	}
	if got := len(sim.Effects()); got != 1 {
		t.Errorf("got %d provider requests, want none after the drain began", got)
	}

	// Under nohup, a node keeps running when its terminal closes.
	sim.SetFaults(nil)
	closeTerminal = attachTerminal(s)
	s.Wrapper, s.Output = "nohup", nil
	s.Start()
	for _, n := range s.AwaitFinished([]string{id, stored}) {
		if n.State != notifier.StateSent || len(n.Deliveries[0].Attempts) != 1 {
			t.Errorf("after the restart: got %+v, want sent at the first attempt", n)
		}
	}
	if got := len(sim.Effects()); got != 2 {
		t.Errorf("got %d provider requests for two notifications", got)
	}
	m.Key = "c"
	closeTerminal()
	s.Reload(t)
	if id, err = s.Send(m); err != nil {
		t.Fatal(err)
	}
	if n := s.AwaitFinished([]string{id})[0]; n.State != notifier.StateSent {
		t.Errorf("under nohup: got %+v, want sent", n)
	}
}

// attachTerminal makes the next start use a new pseudo-terminal, whose output is copied to the
// server's log until it is closed.
func attachTerminal(s *e2e.Server) (closeTerminal func()) {
	s.T.Helper()
	log, err := os.OpenFile(filepath.Join(s.Dir, "serve.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.T.Fatal(err)
	}
	window, terminal := e2e.OpenPseudoTerminal(s.T)
	s.Output = terminal
	s.Starter = func(cmd *exec.Cmd) error {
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
	s.T.Cleanup(closeTerminal)
	return closeTerminal
}
