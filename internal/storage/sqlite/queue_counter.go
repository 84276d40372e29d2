package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"sync"

	"github.com/notifier/notifier"
)

// queueGroup is the key by which queue rows are counted. state is as the API shows it.
type queueGroup struct {
	lane   int64
	state  notifier.State
	reason notifier.Reason
}

// queueCounter keeps queue counts in memory, so that metrics need no scan. The initial count runs in
// the background, on a snapshot from before the first write. The writer adds each transaction's
// changes after its commit.
type queueCounter struct {
	stop    context.CancelFunc
	counted chan struct{} // closed when the initial count is done
	err     error

	mu   sync.Mutex
	rows map[queueGroup]int64
}

func newQueueCounter() *queueCounter {
	return &queueCounter{counted: make(chan struct{}), rows: make(map[queueGroup]int64)}
}

// start takes the snapshot and starts the initial count.
func (c *queueCounter) start(db *sql.DB) error {
	const snapshot = `SELECT 1 FROM queue LIMIT 1` // a transaction takes its snapshot at its first read
	ctx, stop := context.WithCancel(context.Background())
	tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err == nil {
		err = queryEachRow(ctx, tx, snapshot, func(func(...any) error) error { return nil })
	}
	if err != nil {
		stop()
		return fmt.Errorf("scan queue: %w", err)
	}
	c.stop = stop
	go c.countRows(ctx, tx)
	return nil
}

func (c *queueCounter) stopCounting() {
	c.stop()
	<-c.counted
}

func (c *queueCounter) countRows(ctx context.Context, tx *sql.Tx) {
	const count = `SELECT lane, CASE state WHEN 'pending' THEN 'pending' ELSE 'sending' END, reason, count(*) FROM queue GROUP BY 1, 2, 3`
	defer close(c.counted)
	c.err = queryEachRow(ctx, tx, count, func(scan func(...any) error) error {
		var k queueGroup
		var n int64
		if err := scan(&k.lane, &k.state, &k.reason, &n); err != nil {
			return err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.rows[k] += n
		return nil
	})
	if err := tx.Rollback(); c.err == nil {
		c.err = err
	}
}

// add applies the changes of a committed transaction.
func (c *queueCounter) add(changes map[queueGroup]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, n := range changes {
		if c.rows[k] += n; c.rows[k] == 0 {
			delete(c.rows, k)
		}
	}
}

// currentCounts waits for the initial count and returns a copy of the counts.
func (c *queueCounter) currentCounts(ctx context.Context) (map[queueGroup]int64, error) {
	select {
	case <-c.counted:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.err != nil {
		return nil, c.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.rows), nil
}
