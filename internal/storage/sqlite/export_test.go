package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
)

// CheckQueueCounts describes each difference between the in-memory queue counts and the queue table.
func (l *Ledger) CheckQueueCounts(ctx context.Context) []string {
	var wrong []string
	err := l.writeAndWait(ctx, func(w *writer) error {
		counts, err := l.queued.currentCounts(ctx)
		if err != nil {
			return err
		}
		wrong = nil
		err = w.forEachRow(`SELECT lane, state, reason, count(*) FROM queue GROUP BY lane, state, reason`, func(r row) error {
			counts[queueGroup{r.int(0), apiState(r.str(1)), notifier.Reason(r.str(2))}] -= r.int(3)
			return nil
		})
		for k, n := range counts {
			if n != 0 {
				wrong = append(wrong, fmt.Sprintf("the count of %v is off by %d", k, n))
			}
		}
		return err
	})
	if err != nil {
		wrong = append(wrong, err.Error())
	}
	return wrong
}

// Lockable reports whether the ledger's lock covers hard links.
const Lockable = lockable
