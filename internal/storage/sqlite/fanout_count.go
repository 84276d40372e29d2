package sqlite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// FanoutPages divides a fan-out's current members into pages. The members' keys are hashes, so the pages follow the
// order of the rows instead, in which a few scans can count them.
func (l *Ledger) FanoutPages(ctx context.Context, tenant, id string) ([]fanout.Page, error) {
	numbers, err := l.listMembers(ctx, tenant, id)
	if err != nil {
		return nil, fmt.Errorf("list fan-out members: %w", err)
	}
	slices.Sort(numbers)
	var pages []fanout.Page
	for part := range slices.Chunk(numbers, fanout.PageSize) {
		pages = append(pages, func(ctx context.Context) (fanout.Progress, error) {
			counts, err := l.countMembers(ctx, tenant, part)
			if err != nil {
				return fanout.Progress{}, fmt.Errorf("count fan-out members: %w", err)
			}
			return counts, nil
		})
	}
	return pages, nil
}

// listMembers returns the row numbers of a fan-out's members. Other pages get their turn between its snapshots.
func (l *Ledger) listMembers(ctx context.Context, tenant, id string) (numbers []int64, err error) {
	const (
		list  = `SELECT n FROM idem WHERE tenant = ? AND key > ? AND key < ? ORDER BY key LIMIT ?`
		keyOf = `SELECT key FROM notification WHERE n = ?`
	)
	after, high := fanout.KeyRange(id)
	for more := true; more && err == nil; {
		err = l.inPageSnapshot(ctx, func(r *timelineReader) error {
			before := len(numbers)
			err := r.scan(list, func(member row) { numbers = append(numbers, member.int(0)) }, tenant, after, high, int64(fanout.PageSize))
			if more = len(numbers)-before == fanout.PageSize; err != nil || !more {
				return err
			}
			last, err := r.conn.queryRow(keyOf, numbers[len(numbers)-1])
			if last == nil {
				return errOrMissing(err)
			}
			after = last.str(0)
			return nil
		})
	}
	return numbers, err
}

// scan is like conn.forEachRow, but yields the CPU. It reads the clock only now and then, because the rows are cheap.
func (r *timelineReader) scan(query string, each func(row), args ...any) error {
	const rowsPerCheck = 64
	rows := 0
	r.yielder.yieldIfDue()
	return r.conn.forEachRow(query, func(next row) error {
		rows++
		if rows%rowsPerCheck == 0 {
			r.yielder.yieldIfDue()
		}
		each(next)
		return nil
	}, args...)
}

func (l *Ledger) countMembers(ctx context.Context, tenant string, numbers []int64) (fanout.Progress, error) {
	s := &memberScan{numbers: numbers, ids: make([]notifier.ID, len(numbers)), tally: fanout.NewTally(len(numbers))}
	if err := l.inPageSnapshot(ctx, s.read); err != nil {
		return fanout.Progress{}, err
	}
	return s.tally.Count(func(members []int) (states []notifier.State, err error) {
		ids := make([]notifier.ID, len(members))
		for i, member := range members {
			ids[i] = s.ids[member]
		}
		found, err := l.Notifications(ctx, tenant, ids)
		for _, n := range found {
			states = append(states, n.State)
		}
		return states, err
	})
}

// memberScan adds the rows of a page of members to a tally.
type memberScan struct {
	// numbers holds the members' row numbers, in order. ids holds the IDs of the members that have an outcome.
	numbers []int64
	ids     []notifier.ID
	tally   *fanout.Tally
}

// memberRun is a range of members whose rows are so close together that one scan is faster than seeking each.
type memberRun struct {
	// first and last are indexes into the page, and firstID and lastID enclose the IDs of those members.
	first, last     int
	firstID, lastID []byte
	// end is the row number that follows the deliveries of the last member.
	end int64
}

func (s *memberScan) read(r *timelineReader) error {
	runs, err := s.findRuns(r)
	if err != nil {
		return err
	}
	for _, run := range runs {
		if err := errors.Join(s.readUnfinished(r, run), s.readOutcomes(r, run), s.readEvidence(r, run)); err != nil {
			return err
		}
	}
	if !s.tally.NeedsCopies() {
		return nil
	}
	return s.readCopies(r, runs)
}

func (s *memberScan) findRuns(r *timelineReader) (runs []memberRun, err error) {
	const (
		// maxGap is the largest difference between the row numbers of neighbors in a run.
		maxGap = 32
		// Retention may have deleted the first or last member since it was listed.
		bounds = `SELECT (SELECT nid FROM notification WHERE n >= ?1 ORDER BY n LIMIT 1), nid, n + deliveries
			FROM notification WHERE n BETWEEN ?1 AND ?2 ORDER BY n DESC LIMIT 1`
	)
	first := 0
	for last, n := range s.numbers {
		if last+1 < len(s.numbers) && s.numbers[last+1]-n <= maxGap {
			continue
		}
		err := r.scan(bounds, func(b row) {
			runs = append(runs, memberRun{first: first, last: last, firstID: b.bytes(0), lastID: b.bytes(1), end: b.int(2)})
		}, s.numbers[first], n)
		if err != nil {
			return nil, err
		}
		first = last + 1
	}
	return runs, nil
}

// seekMember advances *member to the first member of run whose row number is at least n, and reports whether it is n.
func (s *memberScan) seekMember(run memberRun, member *int, n int64) bool {
	for *member < run.last && s.numbers[*member] < n {
		*member++
	}
	return s.numbers[*member] == n
}

func (s *memberScan) readUnfinished(r *timelineReader, run memberRun) error {
	open := `SELECT ` + parentSQL + `, ` + fanout.WaitSQL + ` FROM queue WHERE nid BETWEEN ? AND ? ORDER BY nid`
	member := run.first
	return r.scan(open, func(q row) {
		if s.seekMember(run, &member, q.int(0)) {
			s.tally.AddUnfinished(member, q.time(1), q.bool(2))
		}
	}, run.firstID, run.lastID)
}

func (s *memberScan) readOutcomes(r *timelineReader, run memberRun) error {
	const ends = `SELECT nid, ordinal, d, state FROM outcome WHERE nid BETWEEN ? AND ? ORDER BY nid`
	member := run.first
	return r.scan(ends, func(o row) {
		if s.seekMember(run, &member, notificationRowNumber(o.int(2), o.int(1))) {
			s.ids[member] = idFromBytes(o.bytes(0))
			s.tally.AddOutcome(member, uint16(o.int(1)), notifier.State(o.str(3)))
		}
	}, run.firstID, run.lastID)
}

// readEvidence must follow readOutcomes, which sets the IDs.
func (s *memberScan) readEvidence(r *timelineReader, run memberRun) error {
	const late = `WITH outcomes AS NOT MATERIALIZED (SELECT * FROM outcome), reports AS NOT MATERIALIZED (SELECT * FROM evidence)
		SELECT nid, ordinal, kind, ` + fanout.NeedsDetailsSQL + ` FROM reports e WHERE nid BETWEEN ? AND ? ORDER BY nid`
	member := run.first
	return r.scan(late, func(e row) {
		for member < run.last && bytes.Compare(s.ids[member][:], e.bytes(0)) < 0 {
			member++
		}
		if bytes.Equal(s.ids[member][:], e.bytes(0)) {
			s.tally.AddEvidence(member, uint16(e.int(1)), ledger.EvidenceKind(e.str(2)), e.bool(3))
		}
	}, run.firstID, run.lastID)
}

// readCopies finds the members that have a cc or bcc delivery. It reads no deliveries if the ledger has never had one.
func (s *memberScan) readCopies(r *timelineReader, runs []memberRun) error {
	const (
		terms  = `SELECT json_group_array(id), count(*) FROM terms t WHERE ` + termsSQL + ` ->> '$.copy' IS 1`
		copies = `SELECT (SELECT max(n) FROM notification WHERE n <= d) FROM delivery
			WHERE d >= ? AND d < ? AND terms IN (SELECT value FROM json_each(?)) ORDER BY d`
	)
	copyTerms, err := r.conn.queryRow(terms)
	if err != nil || copyTerms.int(1) == 0 {
		return err
	}
	for _, run := range runs {
		member := run.first
		err := r.scan(copies, func(d row) {
			if s.seekMember(run, &member, d.int(0)) {
				s.tally.AddDetailed(member)
			}
		}, s.numbers[run.first], run.end, copyTerms.str(0))
		if err != nil {
			return err
		}
	}
	return nil
}
