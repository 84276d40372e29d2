package coord

import (
	"context"
	"time"

	"github.com/notifier/notifier/claims"
)

// A shared ledger with a ledger_rewound pause may be a staging copy that uses production's Redis. It is therefore isolated:
// its claims, tombstones and caps have keys of their own, so that the original never skips a message because of them. It
// still reads the original's claims and tombstones, because it may be the original's successor.
//
// The caps are rebuilt from the ledger when the isolation begins. When it ends, the sends of its period are added to the
// shared counts.

// Isolation identifies the keys of a ledger. The zero value stands for the shared keys.
type Isolation struct {
	// Pause identifies the ledger_rewound pause among all copies, and Since is when the isolation began.
	Pause string
	Since time.Time
}

func (i Isolation) key(shared string) string {
	if i.Pause == "" {
		return shared
	}
	return i.Pause + "/" + shared
}

func (c *Client) isolation() Isolation {
	if c.Isolation == nil || !c.monitored {
		return Isolation{}
	}
	return c.Isolation()
}

// lacksIsolatedCounts reports whether the caps have not been rebuilt since the ledger's isolation began or ended.
func (c *Client) lacksIsolatedCounts() bool {
	counted, _ := c.countedIsolation.Load().(string)
	return counted != c.isolation().Pause
}

// yieldToShared returns the original's tombstone or claim if that stops an isolated claim, and otherwise own.
func (c *Claim) yieldToShared(ctx context.Context, own claims.Answer) (claims.Answer, error) {
	read := c.client.claims.Tombstone
	if redis, ok := c.client.claims.(*claims.Redis); ok {
		read = redis.Peek
	}
	shared, err := read(ctx, c.sharedKey)
	if err != nil || shared.Status == claims.StatusDone {
		return shared, err
	}
	if shared.Status == claims.StatusHeld && own.Status == claims.StatusGranted {
		c.Release(ctx)
		return shared, nil
	}
	return own, nil
}

// rebuildIfIsolationChanged extends the next rebuild if the ledger's isolation has begun or ended. The rebuild waits for
// the journal's replay, whose sends count too.
func (m *Monitor) rebuildIfIsolationChanged() {
	next := m.client.isolation()
	if next.Pause == m.isolation.Pause || m.rewind.pause.AwaitsRepair() {
		return
	}
	from := m.ledger.Clock.Now().Add(-m.Retention.CapWindow())
	// The shared counts have the earlier sends. A notification that was submitted again would count them twice.
	if next.Pause == "" && m.isolation.Since.After(from) {
		from = m.isolation.Since
	}
	if m.rebuildFrom.IsZero() || from.Before(m.rebuildFrom) {
		m.rebuildFrom = from
	}
	m.isolation = next
}
