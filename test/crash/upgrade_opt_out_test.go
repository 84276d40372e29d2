//go:build compat

package crash

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// While a node of the previous release runs, either node can handle a STOP or a START, and both obey it.
func TestUpgrade_OptOuts(t *testing.T) {
	u := startPreviousRelease(t, 2)
	old, current := u.Nodes[0], u.Nodes[1]
	c := e2e.SMSCustomers{T: t, Sim: u.sim}
	addSMS := func(s *e2e.Server) {
		s.Stop()
		c.Install(s)
		s.Start()
	}
	addSMS(old)
	addSMS(current)
	const stoppedBefore, unknown, stoppedDuring = 1, 2, 3
	c.WantSMS(stoppedBefore, true, old)
	c.Reply(old, stoppedBefore, "STOP", "")

	u.migrate()
	old.Stop()
	u.replace(current)
	addSMS(current)
	old.Start()
	customer := 10
	for _, stopAt := range u.Nodes {
		for _, startAt := range u.Nodes {
			customer++
			c.WantSMS(customer, true, old)
			for range 2 {
				c.Reply(stopAt, customer, "STOP", "")
				c.WantSMS(customer, false, old, current)
				c.Reply(startAt, customer, "START", "")
				c.WantSMS(customer, true, old, current)
			}
		}
	}
	// The old node obeys and ends a STOP that the new node recorded without a stored SMS.
	c.Reply(current, unknown, "STOP", "")
	c.WantSMS(unknown, false, old, current)
	c.Reply(old, unknown, "START", "")
	c.WantSMS(stoppedDuring, true, old)
	c.Reply(current, stoppedDuring, "Opt out", "")
	c.WantSMS(stoppedDuring, false, old)

	old.Stop()
	c.WantSMS(unknown, true, current)
	for _, customer := range []int{stoppedBefore, stoppedDuring} {
		c.WantSMS(customer, false, current)
		c.Reply(current, customer, "START", "")
		c.WantSMS(customer, true, current)
	}
	c.Reply(current, 4, "STOP", "")
	c.WantSMS(4, false, current)
}
