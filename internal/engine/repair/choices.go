package repair

import (
	"cmp"
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/journal"
)

const (
	// An entry of choices takes up to changesPerEntry changes, and no further ones once it has rowsPerEntry rows.
	changesPerEntry = 64
	rowsPerEntry    = 2000
	// maxChoiceWait limits how long a request waits for the journal. It is below pause.MaxAge, because the cache of pauses
	// is locked meanwhile.
	maxChoiceWait = 2 * time.Second
	// backlogWait is how long a request helps with older changes. Its own come first.
	backlogWait = 250 * time.Millisecond
)

// JournalChoices makes one attempt to journal the choices that are committed. After a failure, they stay in the ledger,
// and any node appends them once it can.
func (s *Service) JournalChoices() {
	if s.writableLog() == nil || s.faults.isFailing(opBeat) || s.faults.isFailing(opChoices) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxChoiceWait)
	defer cancel()
	_, _ = s.flushes.Do(ctx, struct{}{}) // the job reports errors
}

// flushForCallers serves the concurrent calls of JournalChoices.
func (s *Service) flushForCallers(ctx context.Context, callers []struct{}) ([]struct{}, error) {
	for began, more := time.Now(), true; more && time.Since(began) < backlogWait; {
		more, _ = s.flushChoices(job.InBackground(ctx))
	}
	return callers, nil
}

// flushChoices moves the newest changes from the ledger to the journal. It returns only the ledger's errors.
func (s *Service) flushChoices(ctx context.Context) (more bool, err error) {
	select {
	case s.flushing <- struct{}{}:
		defer func() { <-s.flushing }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	to := s.writableLog()
	if to == nil || s.faults.isFailing(opBeat) {
		return false, nil
	}
	changes, err := s.cfg.Ledger.Unjournaled(ctx, changesPerEntry)
	if len(changes) == 0 {
		s.faults.record(opChoices, nil) // another node may have appended them
		return false, err
	}
	merged, ids := mergeChanges(changes, s.cfg.Ledger.Clock.Now())
	choices, err := s.readChoices(ctx, merged)
	if err != nil {
		return false, err
	}
	entry, err := s.codec.EncodeChoices(choices)
	if err != nil {
		return false, err
	}
	appendCtx, cancel := context.WithTimeout(ctx, backgroundTimeout)
	defer cancel()
	_, err = to.Append(appendCtx, journal.PartChoices, entry)
	if s.faults.record(opChoices, err); err != nil {
		return false, nil
	}
	// Crash here: the changes are appended again.
	err = s.cfg.Ledger.DeleteUnjournaled(ctx, ids)
	return err == nil && (len(ids) < len(changes) || len(ids) == changesPerEntry), err
}

// pendingChoices is the content of an entry, before its rows are read.
type pendingChoices struct {
	journal.Choices
	suppressions, pauses []string
	fanouts              []*journal.FanoutRef
	actions              []journal.Change
}

// mergeChanges combines as many leading changes as fit in an entry, and returns their IDs.
func mergeChanges(changes []journal.Change, now time.Time) (p *pendingChoices, ids []int64) {
	p = new(pendingChoices)
	rows := 0
	for _, c := range changes {
		if rows >= rowsPerEntry {
			break
		}
		ids = append(ids, c.ID)
		rows += len(c.Suppressions) + len(c.Versions)
		p.suppressions = append(p.suppressions, c.Suppressions...)
		p.pauses = append(p.pauses, c.Pauses...)
		p.Reports = append(p.Reports, c.Reports...)
		p.Versions = append(p.Versions, c.Versions...)
		for _, consent := range c.Consents {
			consent.StoredAt = cmp.Or(consent.StoredAt, c.At)
			p.Consents = append(p.Consents, consent)
		}
		if !c.Backlog.IsZero() {
			p.Backlogs = append(p.Backlogs, journal.Doubt{From: c.Backlog, To: now})
		}
		if c.Fanout != nil {
			p.fanouts = append(p.fanouts, c.Fanout)
		}
		if c.Action != nil {
			p.actions = append(p.actions, c)
			rows += len(c.Action.IDs)
		}
	}
	return p, ids
}

// readChoices adds the current rows that p refers to.
func (s *Service) readChoices(ctx context.Context, p *pendingChoices) (_ *journal.Choices, err error) {
	l := s.cfg.Ledger
	if len(p.suppressions) > 0 {
		if p.Suppressions, err = l.SuppressionsByID(ctx, p.suppressions); err != nil {
			return nil, err
		}
	}
	if len(p.pauses) > 0 {
		if p.Pauses, err = l.PausesByID(ctx, p.pauses); err != nil {
			return nil, err
		}
	}
	for _, ref := range p.fanouts {
		row, err := l.Fanout(ctx, ref.Tenant, ref.ID)
		if err != nil {
			return nil, err
		}
		if row != nil {
			p.Fanouts = append(p.Fanouts, journal.CancelledFanout{Fanout: *row, Reason: ref.Reason})
		}
	}
	p.Records, err = s.readActions(ctx, p.actions)
	return &p.Choices, err
}

// readActions returns a record for each delivery of the changes' actions.
func (s *Service) readActions(ctx context.Context, changes []journal.Change) (records []journal.Record, err error) {
	var ids []notifier.DeliveryID
	for _, c := range changes {
		ids = append(ids, c.Action.IDs...)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	found, err := s.cfg.Ledger.Identify(ctx, ids)
	byID := make(map[notifier.DeliveryID]journal.Record, len(found))
	for _, r := range found {
		byID[r.ID] = r
	}
	for _, c := range changes {
		for _, id := range c.Action.IDs {
			r, exists := byID[id]
			if !exists {
				continue // retention has deleted it
			}
			r.Kind = c.Action.Kind
			r.At = c.At
			r.Whole = c.Action.Whole
			r.State = c.Action.State
			r.Reason = c.Action.Reason
			r.By = c.Action.By
			records = append(records, r)
		}
	}
	return records, err
}
