//go:build compat

package e2e

import "testing"

// While a node of the previous release runs, either node can handle a STOP or a START, and both obey it.
func TestUpgrade_OptOuts(t *testing.T) {
	u := startPreviousRelease(t, 2)
	old, current := u.nodes[0], u.nodes[1]
	c := smsCustomers{t, u.sim}
	addSMS := func(s *server) {
		s.stop()
		c.install(s)
		s.start()
	}
	addSMS(old)
	addSMS(current)
	const stoppedBefore, unknown, stoppedDuring = 1, 2, 3
	c.wantSMS(stoppedBefore, true, old)
	c.reply(old, stoppedBefore, "STOP", "")

	u.migrate()
	old.stop()
	u.replace(current)
	addSMS(current)
	old.start()
	customer := 10
	for _, stopAt := range u.nodes {
		for _, startAt := range u.nodes {
			customer++
			c.wantSMS(customer, true, old)
			for range 2 {
				c.reply(stopAt, customer, "STOP", "")
				c.wantSMS(customer, false, old, current)
				c.reply(startAt, customer, "START", "")
				c.wantSMS(customer, true, old, current)
			}
		}
	}
	// The old node obeys and ends a STOP that the new node recorded without a stored SMS.
	c.reply(current, unknown, "STOP", "")
	c.wantSMS(unknown, false, old, current)
	c.reply(old, unknown, "START", "")
	c.wantSMS(stoppedDuring, true, old)
	c.reply(current, stoppedDuring, "Opt out", "")
	c.wantSMS(stoppedDuring, false, old)

	old.stop()
	c.wantSMS(unknown, true, current)
	for _, customer := range []int{stoppedBefore, stoppedDuring} {
		c.wantSMS(customer, false, current)
		c.reply(current, customer, "START", "")
		c.wantSMS(customer, true, current)
	}
	c.reply(current, 4, "STOP", "")
	c.wantSMS(4, false, current)
}
