package repair

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/storage/journal"
)

const (
	// sharedPositionInterval is how often a node stores the position in a shared ledger. An old one only lengthens a replay.
	sharedPositionInterval = 10 * time.Second
	// backlogInterval is how often a backlog is recorded again, because other nodes advance the position past it.
	backlogInterval = time.Minute
	// outageSilence is how long all heartbeats must have stopped for an outage of the ledger to affect every node.
	outageSilence = 3 * time.Second
)

// heart holds the state of the heartbeat. Only one goroutine uses it at a time.
type heart struct {
	// log is the journal of the last heartbeat, and last is the latest position that it is known to have issued.
	log  journal.Log
	last journal.Position
	// storedAt is when this node last stored a position, and commits is the ledger's count just before.
	storedAt time.Time
	commits  int64
}

func (s *Service) runHeartbeat(ctx context.Context) {
	for tick := time.Tick(interval); clock.Wait(ctx, tick); {
		s.Beat(ctx)
	}
}

// Beat appends the buffered sends. If the ledger is in use, it then records that in the journal, and stores the position.
// Call it once before Run, so that even the first backup has a position.
func (s *Service) Beat(ctx context.Context) {
	v := s.view.Load()
	if v == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, backgroundTimeout)
	defer cancel()
	var sendsErr error
	to := s.writableLog()
	if to != nil {
		sendsErr = s.appendSends(ctx, to, s.sends.take())
	}
	if to != nil && sendsErr == nil {
		s.endBacklog(ctx, to)
	} else {
		s.recordBacklog(ctx)
	}
	if !s.cfg.Health.Writable() {
		s.probeOutage(ctx, v.own)
		return
	}
	s.outageCheckedAt.Store(nil)
	// The last heartbeat is the time up to which a report says that the ledger was repaired.
	isUnaccounted := sendsErr != nil || v.isolatedBy == "" && (to == nil || v.awaitsReplay)
	if isUnaccounted {
		return
	}
	h := &s.heart
	commits := s.cfg.Ledger.Commits()
	previous, now, err := v.own.Beat(ctx, 0)
	if s.faults.record(opBeat, err); err != nil || to == nil {
		return
	}
	if h.log != to {
		*h = heart{log: to, last: v.position}
	}
	if previous != 0 && previous < h.last { // Redis has loaded a snapshot, or the files are an old copy
		s.sends.addDoubt(journal.Doubt{From: previous.Time(), To: now.Time()})
	}
	h.last = now
	if s.isPositionDue(commits) && s.storePosition(ctx, v, now) {
		h.storedAt = time.Now()
		h.commits = commits
	}
}

// recordBacklog notes in the ledger that this node has sends in memory, so that a report names them if it stops first.
func (s *Service) recordBacklog(ctx context.Context) {
	since, isWaiting := s.sends.oldest()
	if !s.backlog.IsZero() {
		since = s.backlog
		isWaiting = time.Since(s.backlogRecordedAt) >= backlogInterval
	}
	if !isWaiting || !s.cfg.Health.Writable() {
		return
	}
	since = since.Truncate(time.Microsecond)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout) // a hanging journal has used up ctx
	defer cancel()
	if s.cfg.Ledger.RecordBacklog(ctx, since) == nil { // the next heartbeat tries again
		s.backlog = since
		s.backlogRecordedAt = time.Now()
	}
}

// endBacklog revokes the note of recordBacklog.
func (s *Service) endBacklog(ctx context.Context, to journal.Log) {
	if s.backlog.IsZero() {
		return
	}
	if _, err := to.Append(ctx, journal.PartSends, journal.AppendDrained(nil, s.backlog)); err == nil {
		s.backlog = time.Time{}
	}
}

// isPositionDue is true for SQLite after any commit, because its position is also its mark.
func (s *Service) isPositionDue(commits int64) bool {
	h := &s.heart
	if s.isShared() {
		return time.Since(h.storedAt) >= sharedPositionInterval
	}
	return h.storedAt.IsZero() || commits != h.commits
}

// storePosition reports whether it succeeded.
func (s *Service) storePosition(ctx context.Context, v *view, at journal.Position) bool {
	if !s.isShared() && !s.rewindChecked && (s.pauseIfRewound(ctx) != nil || !s.rewindChecked) {
		return false
	}
	mark := s.cfg.CheckedMark()
	if s.isShared() && mark == "" || s.cfg.Pauses.AwaitsRepair() || s.view.Load() != v {
		return false
	}
	err := s.cfg.Ledger.StorePosition(ctx, v.name, at, mark)
	if err == nil && !s.isShared() {
		// Crash here: a rewind to the previous position goes unnoticed.
		_, _, err = v.shared.Beat(ctx, at)
	}
	if err != nil {
		s.cfg.Log.Debug("failed to store the journal's position", "err", err)
	}
	return err == nil
}

// probeOutage checks whether this node should keep getting opt-outs although it has no ledger.
func (s *Service) probeOutage(ctx context.Context, log journal.Log) {
	head, err := log.Head(ctx)
	if err != nil || head.Now.Sub(head.Beat.Time()) < outageSilence {
		s.outageCheckedAt.Store(nil)
		return
	}
	at, err := log.Append(ctx, journal.PartUnstored, nil)
	if err == nil {
		err = log.DeleteUnstored(ctx, at)
	}
	if err != nil {
		s.outageCheckedAt.Store(nil)
		return
	}
	s.outageCheckedAt.Store(new(time.Now()))
}

// KeepsChoices reports whether no node has the ledger, and this one can keep recipients' choices in the journal.
func (s *Service) KeepsChoices() bool {
	at := s.outageCheckedAt.Load()
	return at != nil && time.Since(*at) < interval+backgroundTimeout
}
