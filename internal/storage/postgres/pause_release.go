package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/ledger"
)

const (
	// releaseSlice is how many paused deliveries one run releases. It keeps the statement short, and
	// is about as many as can be sent before the next run.
	releaseSlice = 5000
	// releaseWindow is how many waiting deliveries one statement examines, and releaseTime limits the scan per run.
	// The limits matter because another, active pause may hold millions of deliveries.
	releaseWindow = 20_000
	releaseTime   = 500 * time.Millisecond
)

// releaseScan tracks this node's scan of the later table, in key order, after a pause has ended.
type releaseScan struct {
	mu sync.Mutex
	// ended lists the pauses that had ended when the scan began, and versions holds their row versions (xmin). If
	// Resume is called again meanwhile, the version changes and forces another scan, because a delivery that the scan
	// has passed may have been paused since.
	ended, versions []string
	position        deliveryKey
}

type deliveryKey struct {
	nid [16]byte
	ch  int
}

var maxDeliveryKey = deliveryKey{[16]byte(slices.Repeat([]byte{0xff}, 16)), math.MaxInt32}

// releasePaused makes paused deliveries due again once no active pause matches them, a limited number per call. If no
// pause has ended since the last complete scan, it reads only the pause table.
func (l *Ledger) releasePaused(ctx context.Context) error {
	const over = `SELECT p.id, p.xmin::text FROM pause p WHERE NOT p.released AND NOT (` + pauseActiveSQL + `)`
	p := &l.releaseScan
	p.mu.Lock()
	defer p.mu.Unlock()
	now, err := l.readNow(ctx)
	if err != nil {
		return err
	}
	rows, _ := l.hot.Query(ctx, over, now) // ForEachRow returns the error
	var id, word string
	var ended, words []string
	_, err = pgx.ForEachRow(rows, []any{&id, &word}, func() error {
		ended, words = append(ended, id), append(words, word)
		return nil
	})
	if err != nil {
		return fmt.Errorf("find ended pauses: %w", err)
	}
	switch {
	case len(ended) == 0:
		p.ended = nil
	case p.ended == nil:
		p.ended, p.versions, p.position = ended, words, deliveryKey{}
	}
	for start := time.Now(); p.ended != nil && time.Since(start) < releaseTime; {
		if rest, err := l.releaseNextWindow(ctx, p); err != nil || rest {
			return err
		}
	}
	return nil
}

// releaseSQL makes up to $2 paused deliveries in a range of keys due, if no active pause matches them.
var releaseSQL = `UPDATE later SET reason = 'due', due = $1 WHERE ctid = ANY (ARRAY (
	SELECT d.ctid FROM later d JOIN lane l ON l.id = d.lane
		CROSS JOIN LATERAL (SELECT * FROM notification f WHERE f.nid = d.nid OFFSET 0) n JOIN policy w ON w.id = n.policy
	WHERE (d.nid, d.ordinal) > ($3, $4) AND (d.nid, d.ordinal) <= ($5, $6) AND d.reason = 'paused' AND d.due > $1
		AND NOT EXISTS (SELECT 1 FROM pause p WHERE ` + pauseActiveSQL + ` AND ` + ledger.PauseMatchesSQL("w", isShortLivedSQL) + `)
	LIMIT $2 FOR UPDATE OF d))`

// releaseNextWindow scans the next releaseWindow rows. rest is true if this run should stop, because it
// has reached releaseSlice or another node is scanning.
func (l *Ledger) releaseNextWindow(ctx context.Context, p *releaseScan) (rest bool, err error) {
	const (
		turn = `SELECT pg_try_advisory_xact_lock(hashtextextended('notifier release', 0))`
		end  = `SELECT r.nid, r.ordinal FROM later r WHERE (r.nid, r.ordinal) > ($1, $2) ORDER BY r.nid, r.ordinal OFFSET $3 LIMIT 1`
		done = `UPDATE pause SET released = true WHERE (id, xmin::text) IN (SELECT * FROM unnest($1::text[], $2::text[]))`
	)
	to, last := maxDeliveryKey, false
	err = l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		var mine bool
		if err := tx.QueryRow(ctx, turn).Scan(&mine); err != nil || !mine {
			rest = true
			return err
		}
		err := tx.QueryRow(ctx, end, p.position.nid, p.position.ch, releaseWindow-1).Scan(&to.nid, &to.ch)
		if last = errors.Is(err, pgx.ErrNoRows); err != nil && !last {
			return fmt.Errorf("scan waiting deliveries: %w", err)
		}
		tag, err := tx.Exec(ctx, releaseSQL, now, releaseSlice, p.position.nid, p.position.ch, to.nid, to.ch)
		if err != nil {
			return fmt.Errorf("release paused deliveries: %w", err)
		}
		if rest = tag.RowsAffected() == releaseSlice; rest || !last {
			return nil
		}
		_, err = tx.Exec(ctx, done, p.ended, p.versions)
		return err
	})
	switch {
	case err != nil || rest:
	case last:
		p.ended = nil
	default:
		p.position = to
	}
	return rest, err
}
