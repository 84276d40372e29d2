package postgres

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// packedIDsSQL aggregates the column nid into one value, which costs much less to transfer than a row for each.
const packedIDsSQL = `string_agg(uuid_send(nid), '')`

const idSize = len(notifier.ID{})

// FanoutPages divides a fan-out's current members into pages. The members' keys are hashes, so the pages follow the
// order of the IDs instead, in which a few scans can count them. No page spans two daily partitions.
func (l *Ledger) FanoutPages(ctx context.Context, tenant, id string) ([]fanout.Page, error) {
	ids, err := l.listMembers(ctx, tenant, id)
	if err != nil {
		return nil, fmt.Errorf("list fan-out members: %w", err)
	}
	slices.SortFunc(ids, oldestFirst)
	var pages []fanout.Page
	for _, day := range splitIDsBy(ids, idDay) {
		for part := range slices.Chunk(day, fanout.PageSize) {
			pages = append(pages, func(ctx context.Context) (fanout.Progress, error) {
				return l.countMembers(ctx, tenant, part)
			})
		}
	}
	return pages, nil
}

func oldestFirst(a, b notifier.ID) int { return bytes.Compare(a[:], b[:]) }

// splitIDsBy divides ids wherever their key changes.
func splitIDsBy(ids []notifier.ID, key func(notifier.ID) int64) (parts [][]notifier.ID) {
	for len(ids) > 0 {
		first := key(ids[0])
		size := slices.IndexFunc(ids, func(id notifier.ID) bool { return key(id) != first })
		if size < 0 {
			size = len(ids)
		}
		parts = append(parts, ids[:size])
		ids = ids[size:]
	}
	return parts
}

// listMembers returns the IDs of a fan-out's members. One bitmap scan reads each page of the table once, whereas each
// range of keys would read nearly all of them. That scan grows with the fan-out, so it gets a longer timeout.
func (l *Ledger) listMembers(ctx context.Context, tenant, id string) (ids []notifier.ID, err error) {
	const (
		settings = `SELECT set_config('enable_bitmapscan', 'on', true), set_config('enable_indexscan', 'off', true), set_config('statement_timeout', $1, true)`
		list     = `SELECT ` + packedIDsSQL + ` FROM idem WHERE tenant = $1 AND key > $2 AND key < $3`
	)
	low, high := fanout.KeyRange(id)
	var packed []byte
	err = l.inSearchTransaction(ctx, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, _ time.Time, _ bool) error {
		if _, err := tx.Exec(ctx, settings, fmt.Sprint(fanout.StepTimeout.Milliseconds())); err != nil {
			return err
		}
		return tx.QueryRow(ctx, list, tenant, low, high).Scan(&packed)
	})
	ids = make([]notifier.ID, 0, len(packed)/idSize)
	for id := range slices.Chunk(packed, idSize) {
		ids = append(ids, notifier.ID(id))
	}
	return ids, err
}

// countMembers counts members of one day, whose IDs must be sorted.
func (l *Ledger) countMembers(ctx context.Context, tenant string, ids []notifier.ID) (counts fanout.Progress, err error) {
	err = l.inSearchTransaction(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx, now time.Time, _ bool) error {
		s := newMemberScan(tx, ids)
		if err := s.read(ctx); err != nil {
			return err
		}
		counts, err = s.tally.Count(func(members []int) ([]notifier.State, error) {
			detailed := make([]notifier.ID, len(members))
			for i, member := range members {
				detailed[i] = ids[member]
			}
			return l.readStates(ctx, tx, now, tenant, detailed)
		})
		return err
	})
	if err != nil {
		return fanout.Progress{}, fmt.Errorf("count fan-out members: %w", err)
	}
	return counts, nil
}

// readStates returns the states of notifications, in any order.
func (l *Ledger) readStates(ctx context.Context, tx pgx.Tx, now time.Time, tenant string, ids []notifier.ID) (states []notifier.State, err error) {
	// Any filter on state makes Read load the state of every delivery. Read does not apply the filter itself.
	k := &searchReader{l: l, tx: tx, s: &notifier.Search{Tenant: tenant, Filter: notifier.Filter{Unhandled: true}}, now: now}
	seen, err := k.Read(ctx, ids)
	for i := range seen {
		states = append(states, reach.State(seen[i].Deliveries))
	}
	return states, err
}

// memberScan adds the rows of a page of members to a tally. The members of one millisecond form a run, which is read by
// one index scan. Members are accepted in batches, so runs are long, and contain few other notifications.
type memberScan struct {
	tx    pgx.Tx
	ids   []notifier.ID
	tally *fanout.Tally
	// firsts and lasts hold the first and last ID of each run.
	firsts, lasts [][16]byte
}

func newMemberScan(tx pgx.Tx, ids []notifier.ID) *memberScan {
	s := &memberScan{tx: tx, ids: ids, tally: fanout.NewTally(len(ids))}
	for _, run := range splitIDsBy(ids, func(id notifier.ID) int64 { return id.Time().UnixMilli() }) {
		s.firsts = append(s.firsts, run[0])
		s.lasts = append(s.lasts, run[len(run)-1])
	}
	return s
}

func (s *memberScan) read(ctx context.Context) error {
	const (
		runs     = ` FROM unnest($1::uuid[], $2::uuid[]) r(first, last) CROSS JOIN LATERAL (`
		inRun    = ` nid BETWEEN r.first AND r.last AND nid BETWEEN $day`
		outcomes = `SELECT ` + packedIDsSQL + `, ordinal, state` + runs + `SELECT nid, ordinal, state FROM outcome WHERE` + inRun + ` OFFSET 0) o GROUP BY 2, 3`
		evidence = `WITH outcomes AS NOT MATERIALIZED (SELECT * FROM outcome WHERE nid BETWEEN $day),
				reports AS NOT MATERIALIZED (SELECT * FROM evidence WHERE nid BETWEEN $day)
			SELECT ` + packedIDsSQL + `, ordinal, kind, detailed` + runs + `
				SELECT nid, ordinal, kind, ` + fanout.NeedsDetailsSQL + ` AS detailed FROM reports e WHERE` + inRun + ` OFFSET 0) e GROUP BY 2, 3, 4`
		copies = `WITH copy AS MATERIALIZED (SELECT id FROM terms WHERE body LIKE '%"copy":true%')
			SELECT ` + packedIDsSQL + runs + `SELECT nid, terms FROM delivery WHERE` + inRun + ` OFFSET 0) d
			WHERE EXISTS (TABLE copy) AND terms = ANY (ARRAY(TABLE copy))`
	)
	// The queue is indexed by lane first, so only the lanes with a row between the page's ends are scanned.
	unfinished := `WITH used AS MATERIALIZED (SELECT id FROM ` + queuedLanesSQL + ` b WHERE
			(SELECT nid FROM queue WHERE lane = b.id AND nid BETWEEN ($1::uuid[])[1] AND ($2::uuid[])[cardinality($2)] ORDER BY lane, nid LIMIT 1) IS NOT NULL)
		SELECT ` + packedIDsSQL + `, scheduled, awaits_hop` + runs + `SELECT nid, ` + fanout.WaitSQL + ` FROM later WHERE` + inRun + `
			UNION ALL SELECT nid, NULL, false FROM used CROSS JOIN LATERAL (SELECT nid FROM queue WHERE lane = used.id AND` + inRun + ` OFFSET 0) q OFFSET 0) d
		GROUP BY 2, 3`
	var (
		ordinal   uint16
		state     notifier.State
		kind      ledger.EvidenceKind
		detailed  bool
		scheduled pgtype.Timestamptz
		awaitsHop bool
	)
	addUnfinished := func(member int) { s.tally.AddUnfinished(member, timeOrZero(scheduled), awaitsHop) }
	if err := s.forEachMember(ctx, unfinished, addUnfinished, &scheduled, &awaitsHop); err != nil {
		return err
	}
	if err := s.forEachMember(ctx, outcomes, func(member int) { s.tally.AddOutcome(member, ordinal, state) }, &ordinal, &state); err != nil {
		return err
	}
	err := s.forEachMember(ctx, evidence, func(member int) { s.tally.AddEvidence(member, ordinal, kind, detailed) }, &ordinal, &kind, &detailed)
	if err != nil || !s.tally.NeedsCopies() {
		return err
	}
	return s.forEachMember(ctx, copies, s.tally.AddDetailed)
}

// forEachMember runs a query about the runs, and calls each for the members among the packed IDs in its first column.
// The other columns are scanned into details.
func (s *memberScan) forEachMember(ctx context.Context, query string, each func(member int), details ...any) error {
	var packed []byte
	rows, _ := s.tx.Query(ctx, withDayBounds(query, idDay(s.ids[0])), s.firsts, s.lasts) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, append([]any{&packed}, details...), func() error {
		next := 0
		for packedID := range slices.Chunk(packed, idSize) {
			member, found := s.findMember(notifier.ID(packedID), next)
			if found {
				each(member)
				next = member + 1
			}
		}
		return nil
	})
	return err
}

// findMember returns the index of the member with an ID. It tries the likely index first.
func (s *memberScan) findMember(id notifier.ID, likely int) (member int, found bool) {
	if likely < len(s.ids) && s.ids[likely] == id {
		return likely, true
	}
	return slices.BinarySearchFunc(s.ids, id, oldestFirst)
}
