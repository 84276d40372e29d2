package crash

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Acknowledged replies survive a crash and the move to Postgres, even without a stored SMS.
func TestMove_KeepsOptOuts(t *testing.T) {
	t.Parallel()
	m := newMove(t)
	c := e2e.SMSCustomers{T: t, Sim: m.sim}
	c.Install(m.old)
	c.Install(m.node)
	m.old.Start()
	c.Reply(m.old, 1, "STOP", "")
	c.Reply(m.old, 2, "STOP", "SM2")
	c.Reply(m.old, 2, "START", "")
	c.Reply(m.old, 3, "STOP", "")
	m.old.Kill()
	m.old.Start()
	c.WantSMS(3, false, m.old)
	m.old.Stop()
	if out, err := m.command().CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	m.node.Start()
	c.Reply(m.node, 2, "STOP", "SM2")
	c.Reply(m.node, 3, "START", "")
	for customer, sent := range map[int]bool{1: false, 2: true, 3: true} {
		c.WantSMS(customer, sent, m.node)
	}
}
