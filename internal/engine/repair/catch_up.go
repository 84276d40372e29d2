package repair

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// maxHeldTries is how often catching up may fail before sending continues without it.
const maxHeldTries = 3

// catchUps holds the state of catchUp. Only one goroutine uses it at a time.
type catchUps struct {
	// era is the era of the last try. failures counts its failed tries, and done is true once one has succeeded.
	era      *pause.Era
	failures int
	done     bool
	// loaded maps a journal to the position of the last unstored choice that this node has taken over from it.
	loaded map[journal.Log]journal.Position
}

func (s *Service) runCatchUps(ctx context.Context) {
	tick := time.Tick(interval)
	for {
		select {
		case <-tick:
		case <-s.cfg.Pauses.EraChanged():
		case <-ctx.Done():
			return
		}
		s.catchUp(ctx)
	}
}

// catchUp does what must precede the first lease after a start, an outage, a restore or its resume. At other times, it
// only takes over the choices that other nodes could not store.
func (s *Service) catchUp(ctx context.Context) {
	c, era := &s.catchUps, s.cfg.Pauses.Era()
	if era != c.era {
		c.era, c.failures, c.done = era, 0, false
	}
	var err error
	if !c.done {
		err = s.readAndReplay(ctx, era)
		c.done = err == nil
	}
	s.loadUnstored(ctx)
	if err != nil && ctx.Err() == nil {
		c.failures++
		if c.failures <= maxHeldTries && !errors.Is(err, errUnreadable) {
			s.cfg.Log.Error("failed to repair the ledger from its journal; will retry", "err", err)
		}
	}
	if err == nil || errors.Is(err, errUnreadable) || c.failures >= maxHeldTries {
		s.cfg.Pauses.MarkRepaired(era)
	}
}

// readAndReplay updates the view. During a ledger_rewound pause, it also replays the journal.
func (s *Service) readAndReplay(ctx context.Context, era *pause.Era) error {
	s.replaying.Lock()
	defer s.replaying.Unlock()
	rewind := era.Rewind
	state, err := s.readView(ctx, era, rewind != "")
	if err != nil || rewind == "" {
		return err
	}
	// Only an old primary can add to the gap after its replay.
	if isRepaired := state.Repair.Pause == rewind && state.Repair.Failure == ""; s.isShared() || !isRepaired {
		err = s.replay(ctx, s.view.Load().shared, rewind, &state)
	}
	// A replay that failed halfway has stored records and pauses too.
	_, readErr := s.readView(ctx, era, err != nil)
	refreshErr := s.cfg.Pauses.Refresh(ctx)
	if readErr != nil || refreshErr != nil {
		return errors.Join(readErr, refreshErr)
	}
	return err
}

func (s *Service) readView(ctx context.Context, era *pause.Era, awaitsReplay bool) (journal.State, error) {
	state, err := store.Query(ctx, s.cfg.Ledger.JournalState)
	if err != nil {
		return state, err
	}
	v := &view{name: state.Name, awaitsReplay: awaitsReplay, position: state.Position, lostUntil: state.LostUntil}
	if s.isShared() {
		v.isolatedBy = era.Copy
	}
	// A Log identifies its journal, so an unchanged one is kept.
	if old := s.view.Load(); old != nil && old.name == v.name && old.isolatedBy == v.isolatedBy {
		v.shared, v.own = old.shared, old.own
	} else {
		v.shared = s.cfg.Journal(v.name)
		if v.own = v.shared; v.isolatedBy != "" {
			v.own = s.cfg.Journal(v.isolatedBy)
		}
	}
	s.view.Store(v)
	return state, nil
}

// pauseIfRewound detects a SQLite ledger that was replaced with an older copy, as by Litestream or a volume's snapshot.
func (s *Service) pauseIfRewound(ctx context.Context) error {
	state, err := store.Query(ctx, s.cfg.Ledger.JournalState)
	if err != nil {
		return err
	}
	head, err := s.cfg.Journal("").Head(ctx)
	if err != nil {
		return nil // the heartbeat reports a broken journal, and checks again once it works
	}
	// A ledger without a position has never used this journal, as after a rollback and a second upgrade.
	if state.Position != 0 && head.Mark > state.Position {
		err = s.pauseUnlessDeclared(ctx, &state)
	}
	s.rewindChecked = err == nil
	return err
}

func (s *Service) pauseUnlessDeclared(ctx context.Context, state *journal.State) error {
	if rewind := s.cfg.Pauses.Era().Rewind; rewind != "" && (rewind != state.Repair.Pause || state.Repair.Failure != "") {
		return nil
	}
	// The operator has resumed after a failed replay of this gap, and does not expect a second pause.
	if state.Repair.Failure != "" && state.Repair.GapStart.Equal(state.Position.Time()) {
		return nil
	}
	// After a late check, the newest notification would be later than the gap.
	p := transfer.RestorePause("notifier", "the ledger is older than its journal", time.Time{})
	var id notifier.ID
	rand.Read(id[:])
	p.ID = notifier.PauseID(id)
	s.cfg.Log.Error("ledger rewind detected: acknowledged commits are missing; claim_first and earlier send_first deliveries are paused until an operator resumes them",
		"cause", string(notifier.PauseRewound))
	if err := s.cfg.Ledger.PauseOnce(ctx, p); err != nil {
		return fmt.Errorf("pause after a restore: %w", err)
	}
	return s.cfg.Pauses.Refresh(ctx)
}

// PrepareResume replays the journal once more before a ledger_rewound pause ends, because an old primary can grant
// permits until it is fenced. A journal that cannot be read does not prolong the pause, and with force, no failed replay
// does. If besideCopy is true, the ledger then leaves its journal to the copy that is still running.
func (s *Service) PrepareResume(ctx context.Context, besideCopy, force bool) error {
	if !s.enabled() {
		return nil
	}
	if err := s.cfg.Pauses.Refresh(ctx); err != nil {
		return err
	}
	era := s.cfg.Pauses.Era()
	err := s.readAndReplay(ctx, era)
	if err != nil && !errors.Is(err, errUnreadable) && !force {
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Field: "force", Err: err,
			Message: "the ledger could not be repaired from its journal: retry, or follow the manual steps and force the resume"}
	}
	if !besideCopy || era.Copy == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	return s.cfg.Ledger.RenameJournal(ctx, era.Copy)
}

// KeepUnstored appends a recipient's choice that the ledger could not store, and reports whether that succeeded.
func (s *Service) KeepUnstored(u *journal.Unstored) bool {
	v := s.view.Load()
	if v == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), backgroundTimeout)
	defer cancel()
	entry, err := s.codec.EncodeUnstored(u)
	if err == nil {
		_, err = v.own.Append(ctx, journal.PartUnstored, entry)
	}
	if err != nil {
		s.cfg.Log.Warn("recipient's choice not journaled; it waits for the ledger in this node's memory", "err", err)
	}
	return err == nil
}

// loadUnstored takes over the new choices of journal.PartUnstored. An isolated ledger also reads those of the original,
// but must not delete them.
func (s *Service) loadUnstored(ctx context.Context) {
	v := s.view.Load()
	if v == nil {
		return
	}
	timeout := backgroundTimeout
	if s.faults.isFailing(opBeat) {
		timeout = callTimeout // sending may be waiting
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	loaded := map[journal.Log]journal.Position{}
	for _, log := range []journal.Log{v.shared, v.own} {
		if _, isDone := loaded[log]; isDone {
			continue
		}
		loaded[log] = s.catchUps.loaded[log]
		_ = log.Read(ctx, journal.PartUnstored, loaded[log], func(at journal.Position, data []byte) error { // the heartbeat reports errors
			loaded[log] = at
			s.takeOver(data, func() {
				if log == v.own && (v.isolatedBy != "" || s.writableLog() != nil) {
					s.deleteUnstored(log, at)
				}
			})
			return nil
		})
	}
	s.catchUps.loaded = loaded
}

func (s *Service) takeOver(entry []byte, done func()) {
	if len(entry) == 0 { // a probe
		done()
		return
	}
	u, err := s.codec.DecodeUnstored(entry)
	if err != nil {
		s.cfg.Log.Error("recipient's choice dropped", "why", err.Error())
		done()
		return
	}
	s.cfg.AddUnstored(u, done)
}

// deleteUnstored ignores errors, because the next start stores the choice again, which changes nothing.
func (s *Service) deleteUnstored(log journal.Log, at journal.Position) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_ = log.DeleteUnstored(ctx, at)
}
