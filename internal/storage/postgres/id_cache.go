package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// epoch is the placeholder timestamp in new IDs. The database replaces it on insert.
var epoch = time.Unix(0, 0)

// idCache caches the lookup tables lane, terms and policy in both directions. Their rows are few and
// immutable, and every delivery refers to them by ID.
type idCache struct {
	mu         sync.Mutex
	lanes      map[notifier.Lane]int16
	laneOf     map[int16]notifier.Lane
	terms      map[string]int32
	termsOf    map[int32]notifier.Terms
	policies   map[policyRow]int32
	policiesOf map[int32]policyRow
	// bodies caches the JSON of terms, so that Accept need not encode them.
	bodies map[ledger.TermsKey]string
	// changes is the value of Ledger.Changes for which the IDs are valid.
	changes int64
}

func newIDCache() idCache {
	return idCache{
		lanes: make(map[notifier.Lane]int16), laneOf: make(map[int16]notifier.Lane),
		terms: make(map[string]int32), termsOf: make(map[int32]notifier.Terms), bodies: make(map[ledger.TermsKey]string),
		policies: make(map[policyRow]int32), policiesOf: make(map[int32]policyRow),
	}
}

// findOrInsert returns the ID that find selects, and runs insert if there is none. It selects
// first because an insert consumes a sequence value even when it conflicts.
func findOrInsert[ID int16 | int32](ctx context.Context, db querier, find, insert string, args ...any) (id ID, err error) {
	for {
		if err := db.QueryRow(ctx, find, args...).Scan(&id); !errors.Is(err, pgx.ErrNoRows) {
			return id, err
		}
		if _, err := db.Exec(ctx, insert, args...); err != nil {
			return 0, err
		}
	}
}

func (w *idCache) laneID(ctx context.Context, db *pool, l notifier.Lane) (int16, error) {
	const (
		insert = `INSERT INTO lane (channel, account, priority) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`
		find   = `SELECT id FROM lane WHERE channel = $1 AND account = $2 AND priority = $3`
		// Earlier releases consumed a sequence value at every start. If they exhausted the
		// sequence, a new lane takes one of the IDs that they skipped.
		fillGap = `INSERT INTO lane (id, channel, account, priority) OVERRIDING SYSTEM VALUE
			SELECT min(n), $1::text, $2::text, $3::text FROM generate_series(1, 32767) n WHERE n NOT IN (SELECT id FROM lane) ON CONFLICT DO NOTHING`
	)
	w.mu.Lock()
	id, ok := w.lanes[l]
	w.mu.Unlock()
	if ok {
		return id, nil
	}
	id, err := findOrInsert[int16](ctx, db, find, insert, l.Channel, l.Account, l.Priority)
	if sqlState(err) == sequenceExhausted {
		id, err = findOrInsert[int16](ctx, db, find, fillGap, l.Channel, l.Account, l.Priority)
	}
	if err != nil {
		return 0, fmt.Errorf("store account queue %v: %w", l, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lanes[l], w.laneOf[id] = id, l
	return id, nil
}

const (
	insertTermsSQL = `INSERT INTO terms (body) VALUES ($1) ON CONFLICT DO NOTHING`
	findTermsSQL   = `SELECT id FROM terms WHERE body = $1`
)

// termsID returns the ID of t without its caps, and inserts a row if it is new.
func (w *idCache) termsID(ctx context.Context, db *pool, t notifier.Terms) (int32, error) {
	t.Caps = nil
	k := ledger.KeyOfTerms(&t)
	w.mu.Lock()
	body, known := w.bodies[k]
	id, ok := w.terms[body]
	w.mu.Unlock()
	if known && ok {
		return id, nil
	}
	b, err := json.Marshal(t)
	if err != nil {
		return 0, fmt.Errorf("encode delivery policy settings: %w", err)
	}
	if id, err = findOrInsert[int32](ctx, db, findTermsSQL, insertTermsSQL, string(b)); err != nil {
		return 0, fmt.Errorf("store delivery policy settings: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bodies[k], w.terms[string(b)], w.termsOf[id] = string(b), id, t
	return id, nil
}

type policyRow struct {
	typ     string
	order   notifier.Order
	version string
}

func (w *idCache) policyID(ctx context.Context, db *pool, p policyRow) (id int32, err error) {
	const (
		insert = `INSERT INTO policy (type, send_order, version) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`
		find   = `SELECT id FROM policy WHERE type = $1 AND send_order = $2 AND version = $3`
	)
	w.mu.Lock()
	id, ok := w.policies[p]
	w.mu.Unlock()
	if ok {
		return id, nil
	}
	if id, err = findOrInsert[int32](ctx, db, find, insert, p.typ, p.order, p.version); err != nil {
		return 0, fmt.Errorf("store the policy of %q: %w", p.typ, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.policies[p], w.policiesOf[id] = id, p
	return id, nil
}

func (w *idCache) policyFor(ctx context.Context, db querier, id int32) (policyRow, error) {
	const find = `SELECT type, send_order, version FROM policy WHERE id = $1`
	w.mu.Lock()
	p, ok := w.policiesOf[id]
	w.mu.Unlock()
	if ok {
		return p, nil
	}
	if err := db.QueryRow(ctx, find, id).Scan(&p.typ, &p.order, &p.version); err != nil {
		return p, fmt.Errorf("find policy %d: %w", id, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.policies[p], w.policiesOf[id] = id, p
	return p, nil
}

// querier is a pool, a connection or a transaction.
type querier interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// laneFor returns the lane with the given ID or, for a sub-lane, its base lane.
func (w *idCache) laneFor(ctx context.Context, db querier, id int16) (notifier.Lane, error) {
	const find = `SELECT channel, account, priority FROM lane WHERE id = $1`
	w.mu.Lock()
	l, ok := w.laneOf[id]
	w.mu.Unlock()
	if ok {
		return flow.Base(l), nil
	}
	if err := db.QueryRow(ctx, find, id).Scan(&l.Channel, &l.Account, &l.Priority); err != nil {
		return l, fmt.Errorf("find account queue %d: %w", id, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lanes[l], w.laneOf[id] = id, l
	return flow.Base(l), nil
}

// termsFor returns the terms with the given ID, combined with a delivery's encoded caps.
func (w *idCache) termsFor(ctx context.Context, db querier, id int32, caps string) (t notifier.Terms, err error) {
	const find = `SELECT body FROM terms WHERE id = $1`
	w.mu.Lock()
	t, ok := w.termsOf[id]
	w.mu.Unlock()
	if !ok {
		var body string
		if err := db.QueryRow(ctx, find, id).Scan(&body); err != nil {
			return t, fmt.Errorf("read row %d of the terms table: %w", id, err)
		}
		if t, err = corrupt.DecodeTerms([]byte(body)); err != nil {
			return t, fmt.Errorf("decode delivery policy settings %d: %w", id, err)
		}
		w.mu.Lock()
		w.termsOf[id] = t
		w.mu.Unlock()
	}
	t.Caps, err = ledger.DecodeCaps(caps)
	return t, err
}

func (l *Ledger) readAllLanes(ctx context.Context, db querier) (map[int16]notifier.Lane, error) {
	const all = `SELECT id, channel, account, priority FROM lane`
	out := make(map[int16]notifier.Lane)
	rows, _ := db.Query(ctx, all) // ForEachRow returns the error
	var id int16
	var lane notifier.Lane
	_, err := pgx.ForEachRow(rows, []any{&id, &lane.Channel, &lane.Account, &lane.Priority}, func() error {
		out[id] = lane
		return nil
	})
	return out, err
}

// resetCachesIfServerChanged runs on each new connection. After a restart or failover it drops the cached IDs,
// because their rows may be among the lost commits.
func (l *Ledger) resetCachesIfServerChanged(ctx context.Context, c *pgx.Conn) error {
	if err := l.failover.identifyServer(ctx, c); err != nil {
		return err
	}
	w, changes := &l.lookups, l.Changes()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changes != changes {
		w.changes = changes
		clear(w.lanes)
		clear(w.laneOf)
		clear(w.terms)
		clear(w.termsOf)
		clear(w.policies)
		clear(w.policiesOf)
		l.flows.reset()
		l.watermarks.reset()
	}
	return nil
}
