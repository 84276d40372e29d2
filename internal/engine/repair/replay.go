package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
)

// replayBatch is the number of records or rows that a replay stores in one commit.
const replayBatch = 1000

// errUnreadable marks a replay that failed because of the journal, rather than the ledger.
var errUnreadable = errors.New("cannot read the journal")

// replay applies the entries after the ledger's position, and stores the report and the new position. A crash repeats it.
// Several nodes can replay at once.
func (s *Service) replay(ctx context.Context, from journal.Log, pauseID string, state *journal.State) error {
	began := time.Now()
	r := &replayer{Service: s, from: from, after: state.Position, skips: state.Skips, summary: state.Repair}
	isFirst := r.summary.Pause != pauseID
	if isFirst {
		r.summary = journal.Repair{Pause: pauseID, GapStart: state.Position.Time()}
		if state.Position == 0 { // the backup is older than its journal
			var err error
			if r.summary.GapStart, err = store.Query(ctx, s.cfg.Ledger.NewestAcceptedAt); err != nil {
				return err
			}
		}
	}
	before := r.summary
	progress := &journal.Progress{From: state.Position, To: state.Position}
	last, err := r.run(ctx)
	if err == nil {
		progress.To = max(last, state.Position)
		r.summary.Failure = ""
	} else {
		r.summary = before
		r.summary.Failure = err.Error()
	}
	progress.Repair = r.summary
	progress.Report = describeRepair(&r.summary)
	isNews := isFirst || progress.Report != describeRepair(&state.Repair)
	if !isNews && progress.To == progress.From {
		return err
	}
	writeCtx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	if storeErr := s.cfg.Ledger.StoreProgress(writeCtx, progress); storeErr != nil {
		return storeErr
	}
	if isNews {
		s.cfg.Log.Warn("journal replayed", "pause", pauseID, "report", progress.Report, "took", time.Since(began).Round(time.Millisecond))
	}
	return err
}

// replayer holds the state of one replay.
type replayer struct {
	*Service
	from    journal.Log
	after   journal.Position
	skips   []journal.Skip
	summary journal.Repair
	// backlogs is journal.Choices.Backlogs of all entries.
	backlogs []journal.Doubt

	// pending holds what the next commits store.
	pending     journal.Choices
	pendingRows int
}

// run returns the position up to which it has applied the journal.
func (r *replayer) run(ctx context.Context) (journal.Position, error) {
	head, err := r.readHead(ctx)
	if err != nil {
		return 0, err
	}
	if head.Last == 0 {
		r.addFlaw("it is missing")
		return 0, nil
	}
	// Cancellations follow the sends, so that they end only the deliveries that they ended before.
	for _, step := range []func(context.Context) error{r.applySends, r.applyEndedChoices, r.applyChoices, r.applyErasures, r.checkBacklogs} {
		if err := step(ctx); err != nil {
			return 0, err
		}
		if err := r.storePending(ctx); err != nil {
			return 0, err
		}
	}
	r.summary.Until = clock.Later(r.summary.Until, head.Beat.Time())
	// The journal can be trimmed during the replay.
	latest, err := r.readHead(ctx)
	switch {
	case head.Last < r.after:
		r.addFlaw("it is older than the ledger")
	case latest.Start > r.after && latest.Start.Time().After(r.summary.GapStart):
		r.addFlaw("it starts at " + formatTime(latest.Start.Time()))
	}
	return head.Last, err
}

func (r *replayer) readHead(ctx context.Context) (journal.Head, error) {
	ctx, cancel := context.WithTimeout(ctx, backgroundTimeout)
	defer cancel()
	head, err := r.from.Head(ctx)
	if err != nil {
		return head, fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return head, nil
}

// addFlaw keeps the first reason for which the journal does not cover the gap.
func (r *replayer) addFlaw(clause string) {
	if r.summary.Flaw == "" {
		r.summary.Flaw = clause
	}
}

func (r *replayer) addDoubt(d journal.Doubt) {
	if d.To.After(r.summary.GapStart) {
		r.addFlaw("it may lack records from " + formatTime(d.From) + " to " + formatTime(d.To))
	}
}

// read calls add for each entry, and stores what it has added whenever a batch is full. It skips damaged entries.
func (r *replayer) read(ctx context.Context, part journal.Part, add func(entry []byte) error) error {
	var ledgerErr error
	err := r.from.Read(ctx, part, r.after, func(at journal.Position, entry []byte) error {
		r.summary.Until = clock.Later(r.summary.Until, at.Time())
		if add(entry) != nil {
			r.addFlaw("it is damaged")
		}
		if r.pendingRows >= replayBatch {
			ledgerErr = r.storePending(ctx)
		}
		return ledgerErr
	})
	switch {
	case err == nil || ledgerErr != nil:
		return err
	case errors.Is(err, journal.ErrDamaged):
		r.addFlaw("it is damaged")
		return nil
	}
	return fmt.Errorf("%w: %w", errUnreadable, err)
}

func (r *replayer) addRecord(record journal.Record) {
	r.pending.Records = append(r.pending.Records, record)
	r.pendingRows++
}

// attemptID pairs a permit with its result. It is small, because a replay remembers millions.
type attemptID struct{ effect, number uint32 }

// applySends applies results as it reads them, and the permits without one at the end.
func (r *replayer) applySends(ctx context.Context) error {
	open := map[attemptID]journal.Record{}
	// Appends can be repeated or overtake each other, so a permit can follow its answer.
	answered := map[attemptID]struct{}{}
	err := r.read(ctx, journal.PartSends, func(entry []byte) error {
		items, err := journal.DecodeSends(entry)
		for _, record := range items.Records {
			id := attemptID{uint32(record.Effect), record.Attempt}
			_, isRepeat := answered[id]
			switch {
			case record.Kind == journal.Receipt:
				r.addRecord(record)
			case isRepeat && record.Kind != journal.Result:
			case record.Kind == journal.Permit:
				open[id] = record
			default:
				delete(open, id)
				answered[id] = struct{}{}
				r.addAnswer(record, isRepeat)
			}
		}
		r.pending.Versions = append(r.pending.Versions, items.Versions...)
		r.pendingRows += len(items.Versions)
		for _, d := range items.Doubts {
			r.addDoubt(d)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.summary.Unknown += len(open)
	for record := range maps.Values(open) {
		r.addRecord(record)
	}
	return nil
}

// addAnswer adds a result, and ignores the record of a permit that sent nothing.
func (r *replayer) addAnswer(record journal.Record, isRepeat bool) {
	if record.Kind != journal.Result {
		return
	}
	r.addRecord(record)
	if record.State == notifier.StateSent && !isRepeat {
		r.summary.Sends++
	}
}

// readChoices is like read, for the choices that the skips leave.
func (r *replayer) readChoices(ctx context.Context, add func(*journal.Choices)) error {
	return r.read(ctx, journal.PartChoices, func(entry []byte) error {
		c, err := r.codec.DecodeChoices(entry)
		if c != nil {
			c.Omit(r.skips)
			add(c)
		}
		return err
	})
}

func (r *replayer) addSuppression(s notifier.Suppression) {
	r.pending.Suppressions = append(r.pending.Suppressions, s)
	r.pendingRows++
}

// applyEndedChoices ends suppressions first, because an active one that replaces them cannot be stored beside them.
func (r *replayer) applyEndedChoices(ctx context.Context) error {
	return r.readChoices(ctx, func(c *journal.Choices) {
		for _, s := range c.Suppressions {
			if !s.EndedAt.IsZero() {
				r.addSuppression(s)
			}
		}
	})
}

// applyChoices applies the remaining choices, except erasures.
func (r *replayer) applyChoices(ctx context.Context) error {
	optOuts, cancellations := map[string]bool{}, map[notifier.ID]bool{}
	err := r.readChoices(ctx, func(c *journal.Choices) {
		for _, s := range c.Suppressions {
			if s.EndedAt.IsZero() {
				r.addSuppression(s)
			}
			if s.EndedAt.IsZero() && s.Cause != notifier.CauseInvalidAddress {
				optOuts[s.ID] = true
			}
		}
		for _, record := range c.Records {
			if record.Kind != journal.Erasure {
				r.addRecord(record)
			}
			if record.Kind == journal.Cancel && record.Reason != notifier.ReasonForgotten {
				cancellations[record.ID.Notification] = true
			}
		}
		r.backlogs = append(r.backlogs, c.Backlogs...)
		p := &r.pending
		p.Consents = append(p.Consents, c.Consents...)
		p.Reports = append(p.Reports, c.Reports...)
		p.Pauses = append(p.Pauses, c.Pauses...)
		p.Fanouts = append(p.Fanouts, c.Fanouts...)
		p.Versions = append(p.Versions, c.Versions...)
		r.pendingRows += len(c.Consents) + len(c.Reports) + len(c.Pauses) + len(c.Fanouts) + len(c.Versions)
		r.summary.Cancellations += len(c.Fanouts) + len(c.Versions)
	})
	r.summary.OptOuts += len(optOuts)
	r.summary.Cancellations += len(cancellations)
	return err
}

// applyErasures comes last, so that nothing is added to an erased notification.
func (r *replayer) applyErasures(ctx context.Context) error {
	erased := map[notifier.ID]bool{}
	err := r.readChoices(ctx, func(c *journal.Choices) {
		for _, record := range c.Records {
			if record.Kind == journal.Erasure {
				r.addRecord(record)
				erased[record.ID.Notification] = true
			}
		}
	})
	r.summary.Erasures += len(erased)
	return err
}

// checkBacklogs adds a flaw for a backlog that never reached the journal. Its end can precede the ledger's position.
func (r *replayer) checkBacklogs(ctx context.Context) error {
	if len(r.backlogs) == 0 {
		return nil
	}
	var drained []time.Time
	err := r.from.Read(ctx, journal.PartSends, 0, func(_ journal.Position, entry []byte) error {
		items, _ := journal.DecodeSends(entry) // damage can only add a flaw
		drained = append(drained, items.Drained...)
		return nil
	})
	if err != nil && !errors.Is(err, journal.ErrDamaged) {
		return fmt.Errorf("%w: %w", errUnreadable, err)
	}
	for _, backlog := range slices.Backward(r.backlogs) { // the last record of a backlog has its longest period
		if !slices.ContainsFunc(drained, backlog.From.Equal) {
			r.addDoubt(backlog)
		}
	}
	return nil
}

// storePending commits the pending rows and records.
func (r *replayer) storePending(ctx context.Context) error {
	pending, hasRows := r.pending, r.pendingRows > len(r.pending.Records)
	r.pending, r.pendingRows = journal.Choices{}, 0
	if hasRows {
		mergeCtx, cancel := context.WithTimeout(ctx, store.Timeout)
		defer cancel()
		if err := r.cfg.Ledger.MergeChoices(mergeCtx, &pending); err != nil {
			return err
		}
	}
	for records := range slices.Chunk(pending.Records, 2*replayBatch) {
		if err := r.storeRecords(ctx, records); err != nil {
			return err
		}
	}
	return nil
}

// storeRecords applies records to their notifications, and keeps those whose deliveries the ledger lacks.
func (r *replayer) storeRecords(ctx context.Context, records []journal.Record) error {
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	byID := make(map[notifier.ID][]journal.Record, len(records))
	for _, record := range records {
		byID[record.ID.Notification] = append(byID[record.ID.Notification], record)
	}
	finished, err := r.applyRecords(ctx, byID)
	if err != nil {
		return err
	}
	now := r.cfg.Ledger.Clock.Now()
	lost := slices.DeleteFunc(records, func(record journal.Record) bool {
		// After an earlier restore, a stored redrive with the record's ordinal can be another one.
		isStored := finished[record.ID.Notification] != nil && !record.Redrive
		return isStored || !record.KeepUntil().After(now)
	})
	if len(lost) == 0 {
		return nil
	}
	return r.cfg.Ledger.KeepLostRecords(ctx, lost)
}
