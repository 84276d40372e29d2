package sqlite

import (
	"encoding/json"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/flow"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// idCache caches the lookup tables lane and terms in both directions. Their rows are few, and every
// delivery refers to them by ID.
type idCache struct {
	lanes   map[notifier.Lane]int64
	laneOf  map[int64]notifier.Lane
	terms   map[ledger.TermsKey]int64
	termsOf map[int64]notifier.Terms
}

func newIDCache() idCache {
	return idCache{
		lanes: make(map[notifier.Lane]int64), laneOf: make(map[int64]notifier.Lane),
		terms: make(map[ledger.TermsKey]int64), termsOf: make(map[int64]notifier.Terms),
	}
}

func (w *writer) findOrCreateLaneID(l notifier.Lane) (int64, error) {
	const (
		insert = `INSERT INTO lane (channel, account, priority) VALUES (?, ?, ?) ON CONFLICT DO NOTHING`
		find   = `SELECT id FROM lane WHERE channel = ? AND account = ? AND priority = ?`
	)
	if id, ok := w.lookups.lanes[l]; ok {
		return id, nil
	}
	channel, priority := string(l.Channel), string(l.Priority)
	if _, err := w.exec(insert, channel, l.Account, priority); err != nil {
		return 0, fmt.Errorf("store account queue %v: %w", l, err)
	}
	r, err := w.queryRow(find, channel, l.Account, priority)
	if err != nil {
		return 0, fmt.Errorf("find account queue %v: %w", l, err)
	}
	w.lookups.lanes[l], w.lookups.laneOf[r.int(0)] = r.int(0), l
	return r.int(0), nil
}

// laneByID returns the lane with the given ID or, for a sub-lane, its base lane.
func (w *writer) laneByID(id int64) (notifier.Lane, error) {
	const find = `SELECT channel, account, priority FROM lane WHERE id = ?`
	if l, ok := w.lookups.laneOf[id]; ok {
		return flow.Base(l), nil
	}
	r, err := w.queryRow(find, id)
	if err != nil || r == nil {
		return notifier.Lane{}, fmt.Errorf("find account queue %d: %w", id, errOrMissing(err))
	}
	l := notifier.Lane{Channel: notifier.Channel(r.str(0)), Account: r.str(1), Priority: notifier.Priority(r.str(2))}
	w.lookups.lanes[l], w.lookups.laneOf[id] = id, l
	return flow.Base(l), nil
}

func (w *writer) findOrCreateTermsID(t notifier.Terms) (int64, error) {
	const (
		insert = `INSERT INTO terms (json) VALUES (?) ON CONFLICT DO NOTHING`
		find   = `SELECT id FROM terms WHERE json = ?`
	)
	k := ledger.KeyOfTerms(&t)
	if id, ok := w.lookups.terms[k]; ok {
		return id, nil
	}
	t.Caps = nil
	b, err := json.Marshal(t)
	if err != nil {
		return 0, fmt.Errorf("encode delivery policy settings: %w", err)
	}
	if _, err := w.exec(insert, string(b)); err != nil {
		return 0, fmt.Errorf("store delivery policy settings: %w", err)
	}
	r, err := w.queryRow(find, string(b))
	if err != nil {
		return 0, fmt.Errorf("find delivery policy settings: %w", err)
	}
	w.lookups.terms[k], w.lookups.termsOf[r.int(0)] = r.int(0), t
	return r.int(0), nil
}

// termsByID returns the terms with the given ID, combined with a delivery's encoded caps.
func (w *writer) termsByID(id int64, caps string) (notifier.Terms, error) {
	const find = `SELECT json FROM terms WHERE id = ?`
	t, ok := w.lookups.termsOf[id]
	if !ok {
		r, err := w.queryRow(find, id)
		if err != nil || r == nil {
			return t, fmt.Errorf("find delivery policy settings %d: %w", id, errOrMissing(err))
		}
		if t, err = corrupt.DecodeTerms([]byte(r.str(0))); err != nil {
			return t, fmt.Errorf("decode delivery policy settings %d: %w", id, err)
		}
		w.lookups.termsOf[id] = t
	}
	var err error
	t.Caps, err = ledger.DecodeCaps(caps)
	return t, err
}
