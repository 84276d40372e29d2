package dashboard

import (
	"cmp"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// queueView describes the unfinished deliveries of all tenants.
type queueView struct {
	Depth int64
	// OldestDue is how long the oldest due delivery has waited, or zero if none is due.
	OldestDue time.Duration
	Rows      []queueRow
}

type queueRow struct {
	ledger.Backlog
	Deliveries int64
	Path       string
}

// loadQueue returns the queue summary. It covers all tenants, so it is nil unless the caller may read metrics.
// In an outage, the queue can be long and the alerts are urgent, so it may return errStillRunning instead of waiting.
func (d *Dashboard) loadQueue(v *request, problems []status.Problem) (*queueView, error) {
	if !v.who.May(calls.ReadMetrics) {
		return nil, nil
	}
	var deadline <-chan time.Time
	if slices.ContainsFunc(problems, isOutage) {
		deadline = time.After(waitingCountWait)
	}
	backlog, err := d.backlog.getUntil(v.Context(), deadline, activeReader, "", d.cfg.Engine.Backlog)
	if err != nil {
		return nil, err
	}
	q := &queueView{}
	for _, b := range backlog {
		if b.State.Finished() || b.Count == 0 {
			continue
		}
		row := queueRow{b, int64(b.Count), link(searchPath, "channel", string(b.Channel), "state", string(b.State), "reason", reasonFilter(b.Reason), "within", "7d")}
		q.Rows, q.Depth = append(q.Rows, row), q.Depth+row.Deliveries
		if !b.OldestDue.IsZero() {
			q.OldestDue = max(q.OldestDue, v.now.Sub(b.OldestDue))
		}
	}
	slices.SortFunc(q.Rows, func(a, b queueRow) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Path, b.Path)) })
	return q, nil
}
