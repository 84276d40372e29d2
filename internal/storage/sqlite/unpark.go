package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/park"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

// Unpark makes up to limit parked deliveries of a lane due, and returns their number. It takes those that have waited
// longest in each sub-lane. See ledger.Return.Park. It is meant for the delivery engine.
func (l *Ledger) Unpark(ctx context.Context, lane notifier.Lane, limit int) (n int, err error) {
	find := `SELECT q.nid, q.ordinal, q.lane, q.reason FROM lane l CROSS JOIN queue q INDEXED BY queue_due
		WHERE l.channel = ? AND l.account = ? AND l.priority >= ? AND l.priority < ? || '0'
			AND q.state = 'pending' AND q.lane = l.id AND q.due BETWEEN ? AND ? AND q.reason IN ` + waitreason.Parked.SQL() + ` LIMIT ? + 0`
	const unpark = `UPDATE queue SET reason = 'due', timed = 0, due = ? WHERE nid = ? AND ordinal = ? AND state = 'pending' AND reason = ?`
	type parked struct {
		releasable
		reason string
	}
	var all []parked
	for _, start := range park.Windows(l.now()) {
		err := queryEachRow(ctx, preparedReads{l}, find, func(scan func(...any) error) error {
			var p parked
			err := scan(&p.nid, &p.ch, &p.lane, &p.reason)
			all = append(all, p)
			return err
		}, lane.Channel, lane.Account, lane.Priority, lane.Priority, toMicros(start), toMicros(start.Add(park.Window)), limit-len(all))
		if err != nil {
			return 0, fmt.Errorf("find parked deliveries: %w", err)
		}
	}
	if len(all) == 0 {
		return 0, nil
	}
	err = l.writeAndWait(ctx, func(w *writer) error {
		for _, p := range all {
			changed, err := w.exec(unpark, toMicros(w.now), p.nid, p.ch, p.reason)
			if err != nil {
				return fmt.Errorf("unpark deliveries: %w", err)
			}
			w.moved[queueGroup{p.lane, notifier.StatePending, notifier.Reason(p.reason)}] -= int64(changed)
			w.moved[queueGroup{p.lane, notifier.StatePending, notifier.ReasonDue}] += int64(changed)
		}
		return nil
	})
	return len(all), err
}
