package coord

import (
	"context"

	"github.com/notifier/notifier/internal/engine/store"
)

// Redis can be intact and still lack recent counts: nodes may return to a Redis that they used earlier, and a restart
// from a snapshot may come too soon after another to be reported. Its mark then is as old as its counts. While a node
// repairs such a Redis, it stores no marks, so that other nodes and its own successor find the same evidence.

// outdatedMarks is how many marks Redis must lack before a starting node suspects it. Every node issues about one a second.
const outdatedMarks = 3

// checkOutdated sets m.outdated if Redis's mark has gone backwards or, at the first check, is far behind the ledger's.
// rebuildsAnyway skips that first comparison, which can take heartbeatWait.
func (m *Monitor) checkOutdated(ctx context.Context, rebuildsAnyway bool) error {
	marker := m.rewind.marker
	if marker == nil {
		return nil
	}
	mark, err := m.rewind.swapMark(ctx, "", "")
	if err != nil {
		return err
	}
	outdated := marker.MarkPrecedes(mark, m.lastMark)
	if !m.markCompared && !rebuildsAnyway {
		if outdated, err = m.isBehindLedger(ctx, mark); err != nil {
			return err
		}
	}
	m.lastMark = mark
	m.markCompared = true
	if outdated {
		m.outdated = true
		m.rewind.withholdsMarks = true
	}
	return nil
}

// isBehindLedger reports whether Redis has missed several of the ledger's heartbeats.
func (m *Monitor) isBehindLedger(ctx context.Context, mark string) (bool, error) {
	missed, err := store.Query(ctx, func(ctx context.Context) (int64, error) { return m.rewind.marker.MarksSince(ctx, mark) })
	if err != nil || missed < outdatedMarks {
		return false, err
	}
	// Only one node's marks reach Redis, so many nodes keep it several marks behind. They also keep its heartbeat going.
	next, err := m.rewind.awaitHeartbeat(ctx, mark)
	return next == mark, err
}
