// Package repair writes the journal, and repairs a restored ledger from it. Package journal has the formats.
//
// These rules hold at every moment:
//
//  1. A claim_first call starts only after its permit is in the ledger, and has been offered to the journal.
//  2. A choice is acknowledged only after its commit and one attempt to journal it.
//  3. Every snapshot of the ledger has the commits that were journaled before its position. So a record follows its
//     commit, and the position never advances in a ledger that may lack commits, until they are replayed.
//  4. Repeating or reordering records changes nothing.
//  5. A Postgres ledger with a ledger_rewound pause is isolated: it may be a staging copy, so it writes nothing that
//     another copy reads. Its records wait for the resume.
//
// A journal that is missing or failing never stops a healthy server. The restore then needs the manual steps.
package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/batch"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
)

const (
	// interval is the time between heartbeats, and between polls for work.
	interval = time.Second
	// callTimeout limits a call to the journal for which a send or a request waits.
	callTimeout = 500 * time.Millisecond
	// backgroundTimeout limits the other calls.
	backgroundTimeout = 2 * time.Second
)

// Config holds the dependencies of a Service.
type Config struct {
	// Journal is nil for an engine without one. The Service then does nothing.
	Journal journal.Store
	// Secret is the ledger's link secret.
	Secret []byte
	Ledger *store.Ledger
	Pauses *pause.Manager
	Health *store.Health
	Rules  func() *request.Rules
	// CheckedMark returns the latest mark that a shared ledger has recognized.
	CheckedMark func() string
	// AddUnstored takes over a choice from an outage. It calls done once the ledger has the choice.
	AddUnstored func(u *journal.Unstored, done func())
	// RecordChanges receives the changes of each repair.
	RecordChanges func(*route.Result)
	Log           *slog.Logger
}

// Service connects an engine to its journal. It is safe for concurrent use.
type Service struct {
	cfg   Config
	codec *journal.Codec
	// view is nil until the ledger's state has been read.
	view   atomic.Pointer[view]
	faults faults

	sends   sendBuffer
	flushes *batch.Group[struct{}, struct{}]
	// flushing is a semaphore that is held while unjournaled changes are appended.
	flushing chan struct{}
	lookups  *batch.Group[lostQuery, []bool]
	// replaying is held during a replay.
	replaying sync.Mutex
	// outageCheckedAt is when a probe last found that no node has the ledger, and that choices can be kept.
	outageCheckedAt atomic.Pointer[time.Time]

	// These belong to Start, and then to the heartbeat.
	heart heart
	// rewindChecked is true once a SQLite ledger has been compared with its journal.
	rewindChecked bool
	// backlog is the time that was recorded as journal.Change.Backlog at backlogRecordedAt, or zero.
	backlog, backlogRecordedAt time.Time

	catchUps catchUps
}

// view is what a node has read from the ledger about its journal.
type view struct {
	// name is as in journal.State.
	name string
	// shared is the ledger's journal. own is the same, unless the ledger is isolated.
	shared, own journal.Log
	// isolatedBy is pause.Era.Copy if the ledger is isolated, and otherwise "".
	isolatedBy string
	// awaitsReplay is true from a restore until its replay has succeeded.
	awaitsReplay bool
	position     journal.Position
	lostUntil    time.Time
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) (s *Service, err error) {
	s = &Service{cfg: cfg, flushing: make(chan struct{}, 1)}
	if !s.enabled() {
		return s, nil
	}
	if s.codec, err = journal.NewCodec(cfg.Secret); err != nil {
		return nil, fmt.Errorf("derive the journal's key: %w", err)
	}
	s.faults.log = cfg.Log
	s.flushes = batch.NewGroup(1, 0, s.flushForCallers)
	s.lookups = batch.NewGroup(lookupConnections, 0, s.applyLostRecords)
	cfg.Pauses.RequireRepairs()
	cfg.Ledger.JournalChoices = s.JournalChoices
	return s, nil
}

func (s *Service) enabled() bool { return s.cfg.Journal != nil }

func (s *Service) isShared() bool { return s.cfg.Ledger.Shared != nil }

// writableLog returns the journal that takes sends and choices, or nil while they must wait.
func (s *Service) writableLog() journal.Log {
	v := s.view.Load()
	if v == nil || v.isolatedBy != "" || s.isShared() && s.cfg.Pauses.PausedForRewind() {
		return nil
	}
	return v.shared
}

// Start replays the journal if the ledger was restored, and takes over the choices of an earlier outage. Call it after
// the check for lost commits, and before the first sweep.
func (s *Service) Start(ctx context.Context) error {
	if !s.enabled() {
		return nil
	}
	if !s.isShared() {
		if err := s.pauseIfRewound(ctx); err != nil {
			return err
		}
	}
	for s.cfg.Pauses.AwaitsRepair() && ctx.Err() == nil {
		s.catchUp(ctx)
	}
	return ctx.Err()
}

// Run keeps the journal up to date until ctx is done.
func (s *Service) Run(ctx context.Context) {
	if !s.enabled() {
		return
	}
	// The heartbeat has its own goroutine, because it must continue while the ledger hangs.
	var loops sync.WaitGroup
	loops.Go(func() { s.runHeartbeat(ctx) })
	loops.Go(func() { s.runCatchUps(ctx) })
	loops.Wait()
}

// Flush appends what is waiting. Call it after Run has returned.
func (s *Service) Flush(ctx context.Context) {
	if s.view.Load() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, _ = s.flushChoices(ctx) // the ledger keeps them for the next start
	s.Beat(ctx)
}

// Jobs returns the periodic jobs that need the ledger.
func (s *Service) Jobs() []job.Job {
	jobs := []job.Job{
		{Name: "deletion of old unjournaled choices", Interval: time.Hour, Delay: time.Minute, Run: job.SingleBatch(s.cfg.Ledger.TrimUnjournaled)},
		{Name: "deletion of the records of lost deliveries", Interval: time.Hour, Delay: time.Minute, Paced: true, Run: s.trimLostRecords},
	}
	if s.enabled() {
		jobs = append(jobs, job.Job{Name: "journaling of choices", Interval: interval, Delay: interval, Run: s.flushChoices})
	}
	return jobs
}

// Faults describes why the journal cannot be written. It omits an outage of Redis.
func (s *Service) Faults() []string { return s.faults.list() }

// operation is a use of the journal that can fail by itself, as when an ACL lacks one command.
type operation int

const (
	opBeat operation = iota
	opSends
	opChoices
	operations
)

// faults holds the last result of each operation.
type faults struct {
	log    *slog.Logger
	latest [operations]atomic.Pointer[error]
}

func (f *faults) record(op operation, err error) {
	if err == nil && f.latest[op].Load() == nil {
		return
	}
	wasReported := len(f.list()) > 0
	if err == nil {
		f.latest[op].Store(nil)
	} else {
		f.latest[op].Store(&err)
	}
	switch now := f.list(); {
	case len(now) > 0 && !wasReported:
		f.log.Error("journal not writable; sending continues, but a restore would forget recent sends and opt-outs", "err", now[0])
	case len(now) == 0 && wasReported:
		f.log.Warn("journal writable again")
	}
}

func (f *faults) isFailing(op operation) bool { return f.latest[op].Load() != nil }

// list returns at most one fault, because they nearly always have the same cause.
func (f *faults) list() []string {
	for op := range f.latest {
		if err := f.latest[op].Load(); err != nil && !errors.Is(*err, journal.ErrUnreachable) {
			return []string{(*err).Error()}
		}
	}
	return nil
}
