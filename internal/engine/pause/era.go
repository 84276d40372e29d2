package pause

import (
	"strconv"
	"time"

	"github.com/notifier/notifier"
)

// An Era is a period in which this node has had fresh pauses, and the same ledger_rewound pause or none. A new one begins
// at the start, after an outage of the ledger, and when such a pause begins or ends. Eras are compared by pointer.
type Era struct {
	// Rewind is the ID of the newest ledger_rewound pause, or "". Since is when the oldest began.
	Rewind string
	Since  time.Time
	// Copy names the restore that created Rewind. Two restores of one dump have the same pause ID.
	Copy string
}

// Era returns the current era, which is the zero Era before the first refresh.
func (m *Manager) Era() *Era { return m.era.Load() }

// EraChanged returns a channel that signals a new era to one receiver.
func (m *Manager) EraChanged() <-chan struct{} { return m.eraChanged }

// RequireRepairs makes the pauses stale in each era, until MarkRepaired is called. Call it before Start.
func (m *Manager) RequireRepairs() { m.requiresRepairs = true }

// MarkRepaired records that the journal has been applied to the ledger in an era.
func (m *Manager) MarkRepaired(era *Era) {
	if m.repaired.Swap(era) == era {
		return
	}
	for _, a := range m.accounts() {
		a.Wake()
	}
}

// AwaitsRepair reports whether the ledger may lack sends or choices that the journal has.
func (m *Manager) AwaitsRepair() bool { return m.requiresRepairs && m.repaired.Load() != m.era.Load() }

// updateEra starts a new era if necessary. The caller holds m.mu, and has not published list yet.
func (m *Manager) updateEra(list []notifier.Pause, wasOutdated bool) {
	var next Era
	var newest time.Time
	for _, p := range list {
		if !isRewind(p) {
			continue
		}
		if next.Rewind == "" || p.Since.Before(next.Since) {
			next.Since = p.Since
		}
		if !p.Since.Before(newest) {
			next.Rewind, newest = p.ID, p.Since
			next.Copy = p.ID + "-" + strconv.FormatInt(p.Since.UnixMilli(), 36)
		}
	}
	if !wasOutdated && next.Copy == m.Era().Copy {
		return
	}
	m.era.Store(&next)
	select {
	case m.eraChanged <- struct{}{}:
	default:
	}
}
