package evidence

import (
	"fmt"
	"time"
)

const (
	// dropLogInterval is how often an account's dropped tickets are logged.
	dropLogInterval = time.Minute
	// lossReportTime is how long the poll is reported as failing after a loss. It outlasts the delay of the alert.
	lossReportTime = time.Hour
)

// dropCause is why tickets were dropped without a receipt.
type dropCause string

const (
	dropOverflow dropCause = "overflow"
	dropExpiry   dropCause = "expiry"
)

// drops tracks an account's dropped tickets. Their messages stay sent, even if they failed.
type drops struct {
	// overflowed and expired count the drops since loggedAt.
	overflowed, expired int
	loggedAt            time.Time
	// loss describes the last drop that shows a fault, which happened at lostAt.
	loss   error
	lostAt time.Time
}

// reportDrops prunes the tickets, and logs the dropped ones. It returns an error for a while after drops that show a
// fault. A few receipts that never appear, among others that do, are only logged.
func (a *polledAccount) reportDrops(now time.Time) error {
	d := &a.drops
	switch n := a.prune(now); {
	case n.overflowed > 0:
		d.loss = fmt.Errorf("tickets were dropped, because more than %d awaited a receipt", maxTickets)
		d.lostAt = now
	case n.expired > 0 && now.Sub(a.lastReceipt) >= maxTicketAge:
		d.loss = fmt.Errorf("tickets were dropped, because the provider returned no receipt for %v", maxTicketAge)
		d.lostAt = now
	}
	if d.overflowed+d.expired > 0 && now.Sub(d.loggedAt) >= dropLogInterval {
		a.logUnloggedDrops()
		d.loggedAt = now
	}
	if now.Sub(d.lostAt) >= lossReportTime {
		return nil
	}
	return d.loss
}

// prune prunes the tickets, and counts the dropped ones for the log.
func (a *polledAccount) prune(now time.Time) pruned {
	n := a.tickets.prune(now)
	a.drops.overflowed += n.overflowed
	a.drops.expired += n.expired
	return n
}

func (a *polledAccount) logUnloggedDrops() {
	a.logDrops(dropOverflow, a.drops.overflowed)
	a.logDrops(dropExpiry, a.drops.expired)
	a.drops.overflowed = 0
	a.drops.expired = 0
}

func (a *polledAccount) logDrops(cause dropCause, count int) {
	if count > 0 {
		a.receipts.log.Warn("tickets dropped without a receipt", "channel", string(a.key.Channel), "account", a.key.Name, "cause", string(cause), "count", count)
	}
}
