//go:build compat

package crash

import (
	"encoding/json"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The rollback in docs/operations/upgrade.md, under load, delivers every message exactly once. The previous release
// recognizes and sends the notifications that the current one left in the ledger.
func TestUpgrade_RollBackUnderLoad(t *testing.T) {
	u := startPreviousRelease(t, 3)
	f := u.startLoad()
	u.awaitTraffic(f)
	u.migrate()
	for _, s := range u.Nodes {
		u.replace(s)
		u.awaitTraffic(f)
	}
	// Nodes apply another node's pause after a delay, so only one node runs while the messages are being held.
	for _, s := range u.Nodes[1:] {
		s.Stop()
	}
	held := []heldMessage{
		holdMessage(t, u.Nodes[0], u.message("routed", 1, 0)),
		holdMessage(t, u.Nodes[0], u.message("tenant_capped", 2, 1)),
	}
	for _, s := range u.Nodes[1:] {
		s.Start()
	}

	for _, s := range u.Nodes {
		restartWithBinary(s, u.previous)
		u.awaitTraffic(f)
	}
	var ids []string
	for _, m := range held {
		m.replay(t, u.Nodes[0])
		m.resume(t, u.Nodes[0])
		ids = append(ids, m.id)
	}
	u.checkSentOnce(f, ids)
}

// The previous release runs on a ledger that the current code created.
func TestUpgrade_RollBackNewLedger(t *testing.T) {
	u := newUpgrade(t)
	u.run(u.current, "applied", "migrate")
	for range 3 {
		u.addNode(u.current)
	}
	f := u.startLoad()
	u.awaitTraffic(f)
	var ids []string
	for i, s := range u.Nodes {
		restartWithBinary(s, u.previous)
		ids = append(ids, u.sendFeatures(s, 10*(i+1))...)
		u.awaitTraffic(f)
	}
	u.checkSentOnce(f, ids)
}

func TestUpgrade_RollBackSQLite(t *testing.T) {
	sim := e2e.StartProviders(t)
	previous := previousBinary(t)
	s := e2e.NewServer(t, previous, e2e.WriteInstallation(t, sim, 0, upgradePolicies()))
	s.Start()
	restartWithBinary(s, testkit.Binary(t))
	u := upgrade{sim: sim}
	var held []heldMessage
	for i, order := range []string{"claim_first", "send_first"} {
		s.AwaitFinished([]string{s.MustSend(u.message(order, 10+i, 0), false)})
		held = append(held, holdMessage(t, s, u.message(order, 20+i, 0)))
	}

	restartWithBinary(s, previous)
	if got := len(sim.Effects()); got != 2 {
		t.Fatalf("got %d provider requests before the resume, want 2", got)
	}
	for _, m := range held {
		m.replay(t, s)
		m.resume(t, s)
	}
	s.Stop()
	if got := len(sim.Effects()); got != 4 {
		t.Errorf("got %d provider requests, want 4", got)
	}
}

// Each release continues from a ledger that the other was killed on, or stopped after such a kill, without a pause.
func TestUpgrade_AlternateAfterKills(t *testing.T) {
	sim := e2e.StartProviders(t)
	previous, current := previousBinary(t), testkit.Binary(t)
	s := e2e.NewServer(t, previous, e2e.WriteInstallation(t, sim, 0, upgradePolicies()))
	u := upgrade{sim: sim}
	for i, run := range []struct {
		bin string
		end func()
	}{{previous, s.Kill}, {current, s.Kill}, {previous, s.Stop}, {current, s.Stop}} {
		s.Bin = run.bin
		s.Start()
		if pauses := activePauses(t, s); len(pauses) != 0 {
			t.Fatalf("start %d: got the pauses %v, want none", i, pauses)
		}
		s.AwaitFinished([]string{s.MustSend(u.message("claim_first", 10+i, 0), false)})
		run.end()
	}
	if got := len(sim.Effects()); got != 4 {
		t.Errorf("got %d provider requests, want 4", got)
	}
}

// restartWithBinary checks a node's configuration with bin, and restarts the node with it.
func restartWithBinary(s *e2e.Server, bin string) {
	s.T.Helper()
	if stdout, stderr, code := e2e.RunToExit(bin, s.Dir, "check"); code != 0 {
		s.T.Fatalf("check: got exit code %d\n%s%s", code, stdout, stderr)
	}
	s.Stop()
	s.Bin = bin
	s.Start()
}

// heldMessage is an accepted message whose type is paused.
type heldMessage struct {
	e2e.Message
	id    string
	pause string
}

func holdMessage(t *testing.T, s *e2e.Server, m e2e.Message) heldMessage {
	t.Helper()
	out := s.WantCommand(t, 0, "", "pause", "-type", m.Type, "-why", "test", "-json")
	var pause struct{ ID string }
	e2e.RequireNoError(t, json.Unmarshal([]byte(out), &pause))
	id := s.MustSend(m, false)
	testkit.Eventually(t, m.Key+" is held", func() bool {
		n, ok := s.GetNotification(id)
		return ok && n.Deliveries[0].Reason == notifier.ReasonPaused
	})
	return heldMessage{Message: m, id: id, pause: pause.ID}
}

// replay checks that s recognizes the message's idempotency key.
func (m heldMessage) replay(t *testing.T, s *e2e.Server) {
	t.Helper()
	if id := s.MustSend(m.Message, false); id != m.id {
		t.Errorf("replay of %s: got %s, want %s", m.Key, id, m.id)
	}
}

// resume ends the pause, and checks that the message is sent.
func (m heldMessage) resume(t *testing.T, s *e2e.Server) {
	t.Helper()
	s.WantCommand(t, 0, "", "resume", m.pause, "-why", "test")
	if n := s.AwaitFinished([]string{m.id})[0]; n.State != notifier.StateSent {
		t.Errorf("%s: got %s, want sent", m.Key, n.State)
	}
}
