package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// tableScan tracks an incremental scan of a table. The queue has no index on lease or expiry times, so
// sweeps must scan it. A long queue is scanned one slice of pages at a time, which keeps each
// statement to a few milliseconds. Expired rows are usually at the head of a lane, so sweeps check
// there first.
type tableScan struct {
	mu sync.Mutex
	// page is where the next slice starts, and pages is its length. Zero pages means slicePages.
	page, pages uint32
	// headCost is the cost of scanning the lane heads, and at is the time of the last such scan.
	headCost scanCost
	at       time.Time
}

const (
	// slicePages is the largest slice, 2 MB, which covers a short queue. Every node scans a slice twice
	// a second. Slices shrink if they take longer than sliceTime, as when pages are not cached.
	slicePages    = 256
	minSlicePages = 64
	sliceTime     = 5 * time.Millisecond
	// headRows is how many rows at the head of each lane are checked first.
	headRows = 1000
)

// headsThrottled reports whether it is too soon for another scan of the lane heads.
func (s *tableScan) headsThrottled() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.at) < s.headCost.interval()
}

func (s *tableScan) recordHeadScan(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.headCost.record(took)
	s.at = time.Now()
}

// nextSlice returns the next range to scan in a table with the given number of pages.
func (s *tableScan) nextSlice(pages int64) (from, to uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if int64(s.page) >= pages {
		s.page = 0
	}
	if s.pages == 0 {
		s.pages = slicePages
	}
	return s.page, s.page + s.pages
}

// resizeSlice resizes the next slice to take about sliceTime, given the duration of the last one.
func (s *tableScan) resizeSlice(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fits := float64(s.pages) * float64(sliceTime) / float64(max(took, 1))
	s.pages = uint32(min(max(fits, minSlicePages), slicePages))
}

func (s *tableScan) advanceTo(page uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page = page
}

// sweepQueries holds three queries that lock the rows of queue that meet a condition: in the whole table, at the
// lane heads, and in a range of pages.
type sweepQueries struct{ whole, heads, slice string }

func newSweepQueries(guard, order string) sweepQueries {
	const locked = ` LIMIT $2 FOR UPDATE SKIP LOCKED) q`
	return sweepQueries{
		whole: `SELECT ` + heldColumns + ` FROM (SELECT * FROM queue q WHERE ` + guard + ` ORDER BY ` + order + locked,
		heads: `SELECT ` + heldColumns + ` FROM (SELECT * FROM queue q WHERE ctid = ANY (ARRAY (
			SELECT h.place FROM ` + queuedLanesSQL + ` l CROSS JOIN LATERAL (SELECT ctid AS place, status, lease_until, expires_at FROM queue q
				WHERE q.lane = l.id ORDER BY q.lane, q.nid, q.ordinal LIMIT ` + strconv.Itoa(headRows) + `) h WHERE ` + guard + `))
			AND ` + guard + ` ORDER BY ` + order + locked,
		slice: `SELECT ` + heldColumns + ` FROM (SELECT * FROM queue q WHERE ctid >= $3 AND ctid < $4 AND ` + guard + ` ORDER BY ` + order + locked,
	}
}

var (
	expiredLeases     = newSweepQueries(`status IN (1, 2) AND lease_until <= $1`, `lease_until`)
	expiredDeliveries = newSweepQueries(`status = 0 AND expires_at <= $1`, `expires_at`)
)

// Sweep recovers up to limit expired leases and permits; see
// [ledger.Course.Lapse]. Nodes can sweep concurrently because each skips locked rows.
func (l *Ledger) Sweep(ctx context.Context, limit int, all bool) ([]ledger.Swept, error) {
	var out []ledger.Swept
	var err error
	if all {
		out, _, err = l.sweepRows(ctx, limit, (*writeBuffer).recoverLease, expiredLeases.slice, true, pageStart(0), pageStart(math.MaxUint32))
	} else {
		out, err = l.sweepQueue(ctx, &l.lapses, limit, (*writeBuffer).recoverLease, &expiredLeases)
	}
	if err != nil {
		return out, fmt.Errorf("sweep: %w", err)
	}
	return out, nil
}

// Expire ends up to limit waiting deliveries whose expiry has passed.
func (l *Ledger) Expire(ctx context.Context, limit int) ([]ledger.Swept, error) {
	const waiting = `SELECT ` + laterColumns + `
		FROM (SELECT * FROM later WHERE expires_at <= $1 ORDER BY expires_at LIMIT $2 FOR UPDATE SKIP LOCKED) q`
	out, _, laterErr := l.sweepRows(ctx, limit, (*writeBuffer).expireDelivery, waiting, false)
	queue, queueErr := l.sweepQueue(ctx, &l.expiries, limit-len(out), (*writeBuffer).expireDelivery, &expiredDeliveries)
	out = append(out, queue...)
	if err := errors.Join(laterErr, queueErr); err != nil {
		return out, fmt.Errorf("expire: %w", err)
	}
	return out, nil
}

// sweepQueue sweeps all of a short queue, or the lane heads and the next slice of a long one.
func (l *Ledger) sweepQueue(ctx context.Context, s *tableScan, limit int, one sweepFunc, of *sweepQueries) (out []ledger.Swept, err error) {
	if limit <= 0 {
		return nil, nil
	}
	pages, err := l.countPages(ctx, "queue")
	if err != nil {
		return nil, err
	}
	if pages <= slicePages {
		out, _, err = l.sweepRows(ctx, limit, one, of.whole, false)
		return out, err
	}
	var took time.Duration
	if !s.headsThrottled() {
		out, took, err = l.sweepRows(ctx, limit, one, of.heads, false)
		if isTimeout(err) { // this scan passes every dead row that a long transaction keeps from vacuum
			return nil, fmt.Errorf("%w: %w", job.ErrSlowQueue, err)
		}
		if err != nil {
			return nil, err
		}
		s.recordHeadScan(took)
	}
	if len(out) >= limit {
		return out, nil
	}
	from, to := s.nextSlice(pages)
	more, took, err := l.sweepRows(ctx, limit-len(out), one, of.slice, false, pageStart(from), pageStart(to))
	if err != nil {
		return out, err
	}
	s.resizeSlice(took)
	if out = append(out, more...); len(out) < limit {
		s.advanceTo(to)
	}
	return out, nil
}

func (l *Ledger) countPages(ctx context.Context, table string) (n int64, err error) {
	const ask = `SELECT pg_relation_size($1::regclass) / current_setting('block_size')::int`
	if err := l.hot.QueryRow(ctx, ask, table).Scan(&n); err != nil {
		return 0, fmt.Errorf("read the size of %s: %w", table, err)
	}
	return n, nil
}

// pageStart returns the lowest ctid of a page.
func pageStart(number uint32) pgtype.TID { return pgtype.TID{BlockNumber: number, Valid: true} }

// sweepFunc decides a swept row's new state and buffers the writes in c.
type sweepFunc func(c *writeBuffer, h *lockedRow, t *notifier.Terms) (notifier.State, notifier.Reason)

// sweepRows locks the rows that the query text selects and calls the sweepFunc on each, in one transaction. $1 is the
// current time, or infinity if all is set, and $2 is the limit. took is the duration of the query.
func (l *Ledger) sweepRows(ctx context.Context, limit int, one sweepFunc, text string, all bool, more ...any) (
	out []ledger.Swept, took time.Duration, err error) {
	if limit <= 0 {
		return nil, 0, nil
	}
	err = l.inTransaction(ctx, func(tx pgx.Tx, now time.Time) error {
		out = nil
		until := pgtype.Timestamptz{Time: now, Valid: true}
		if all {
			until = pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}
		}
		began := time.Now()
		rows, _ := tx.Query(ctx, text, append([]any{until, limit}, more...)...) // scanLockedRows returns the error
		var found []*lockedRow
		var ids []notifier.DeliveryID
		if err := scanLockedRows(rows, func(h *lockedRow) { found, ids = append(found, h), append(ids, h.id) }); err != nil {
			return err
		}
		took = time.Since(began)
		facts, err := l.readDeliveries(ctx, tx, ids)
		if err != nil {
			return err
		}
		for _, h := range found {
			f := facts[h.id]
			s := ledger.Swept{Tenant: f.Tenant, Type: f.Type, EffectKey: f.EffectKey, RedriveOf: f.RedriveOf}
			if h.status == statusPending {
				s.Expiry = ledger.Expiry{WaitReason: h.waitReason, Tries: h.Tries, Fails: h.Fails, Address: f.Address.Value}
			}
			out = append(out, s)
		}
		c := writeBuffer{l: l, now: now}
		for i, h := range found {
			if err := l.sweepRow(ctx, tx, &c, &out[i], h, one); err != nil {
				return fmt.Errorf("close %v: %w", h.id, err)
			}
		}
		return c.flush(ctx, tx)
	})
	if err != nil {
		return nil, took, err
	}
	return out, took, nil
}

func (l *Ledger) sweepRow(ctx context.Context, tx pgx.Tx, c *writeBuffer, s *ledger.Swept, h *lockedRow, one sweepFunc) error {
	t, err := l.lookups.termsFor(ctx, tx, h.terms, "")
	if err != nil {
		return err
	}
	if s.Lane, err = l.lookups.laneFor(ctx, tx, h.lane); err != nil {
		return err
	}
	if h.status != statusPending && h.NeedsLapses(&t) {
		if err := readLapses(ctx, tx, h, &t, c.now); err != nil {
			return err
		}
	}
	var evidence []ledger.EvidenceSummary
	if h.status == statusPending && h.Maybe > 0 {
		all, err := readEvidence(ctx, tx, h.id)
		if err != nil {
			return err
		}
		evidence = all[0]
	}
	if route.Accepted(evidence) { // a waiting delivery that was in fact sent does not expire
		s.State = notifier.StateSent
		c.endDelivery(h, ledger.ClosedExpire, s.State, s.Reason)
	} else {
		s.State, s.Reason = one(c, h, &t)
	}
	c.wakeRoute(h, &t)
	s.ID, s.Order, s.Fence, s.Tombstone, s.Hop = h.id, h.Order, h.fence, t.Tombstone, t.Hop
	s.Maybe, s.Repeats = h.Maybe, s.State == notifier.StatePending && h.Maybe > 0
	return nil
}

// readLapses sets h.Lapses and h.TimeLeft.
func readLapses(ctx context.Context, tx pgx.Tx, h *lockedRow, t *notifier.Terms, now time.Time) error {
	const read = `SELECT (SELECT count(*) FROM attempt_end a WHERE a.nid = $1 AND a.nid BETWEEN $day AND a.ordinal = $2 AND a.ended = 'lapsed'), expires_at
		FROM queue WHERE lane = $3 AND nid = $1 AND ordinal = $2`
	var expiresAt time.Time
	row := tx.QueryRow(ctx, withDayBounds(read, idDay(h.id.Notification)), [16]byte(h.id.Notification), h.id.Ordinal, h.lane)
	if err := row.Scan(&h.Lapses, &expiresAt); err != nil {
		return fmt.Errorf("count expired leases: %w", err)
	}
	h.TimeLeft = t.Quiet.Deadline(expiresAt).Sub(now)
	return nil
}

func (c *writeBuffer) recoverLease(h *lockedRow, t *notifier.Terms) (notifier.State, notifier.Reason) {
	l := h.Lapse(h.status == statusSending, t)
	c.recordAttempt(h, ledger.EndedLapsed, l.Attempt, l.Maybe)
	if l.State == notifier.StatePending {
		c.requeueDelivery(h, ledger.EndedLapsed, l.Reason, l.After)
	} else {
		c.endDelivery(h, ledger.ClosedSweep, l.State, l.Reason)
	}
	return l.State, l.Reason
}

func (c *writeBuffer) expireDelivery(h *lockedRow, t *notifier.Terms) (notifier.State, notifier.Reason) {
	state, reason := h.Expire(t)
	c.endDelivery(h, ledger.ClosedExpire, state, reason)
	return state, reason
}
