// Package postgres implements the ledger in PostgreSQL, for any number of nodes. Each
// transition is one transaction, conditional on the row's fence and owner, and uses
// the database clock.
//
// The delivery guarantees require durable commits: fsync and synchronous_commit must
// be on, and any standby that can be promoted must be synchronous. [Ledger.Audit]
// checks these settings. A write that returns an error may still have committed.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/batch"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Ledger is a PostgreSQL ledger. It is safe for concurrent use, and multiple processes
// can share one database.
type Ledger struct {
	// hot is the pool for state transitions, with fixed query plans. reads is for API and dashboard queries.
	hot, reads *pool
	// urgentReads has the connections of reads, but may take the last of them, which other work leaves free. It is only
	// for lookups by key and for the queries that sending needs.
	urgentReads *pool
	pooler      pooler
	id          string
	linkSecret  []byte
	// unlimitedReads is the share of reads for maintenance that has no statement timeout.
	unlimitedReads poolShare
	// login replaces the URL's user and password. It is nil until SetLogin succeeds.
	login atomic.Pointer[login]
	// clock replaces the database clock in tests, and is otherwise nil.
	clock func() time.Time

	// timelines and evidence combine concurrent calls. evidenceSlots is the semaphore for evidenceConnections.
	timelines     *batch.Group[notifier.ID, *timeline]
	evidence      *batch.Group[evidenceRow, evidenceResult]
	evidenceSlots chan struct{}
	// evidenceWaits is true while one of those connections may be waiting for a locked notification.
	evidenceWaits atomic.Bool

	codec      compression.Codec
	lookups    idCache
	ids        idGenerator
	lanes      laneCache
	watermarks watermarks
	floors     atomic.Pointer[floors]
	backlog    backlogCache
	sample     sendSample

	unknownsByType unknownsCache[ledger.Unknowns]
	unknownsByLane unknownsCache[backlogRow]
	// lapses and expiries track the scans for expired leases and expired deliveries.
	lapses, expiries tableScan
	// trims tracks the scan for expired idempotency keys, and trimming is true while one is in progress.
	trims        tableScan
	trimming     atomic.Bool
	releaseScan  releaseScan
	erasures     erasureLimit
	commits      atomic.Int64
	keyScan      scanSchedule
	lastMark     issuedMark
	recentWrites recentWrites
	failover     failoverGuard
	flows        flowCache
}

// Option configures Open.
type Option func(*Ledger)

// WithClock makes the ledger use now instead of the database clock. It is meant for
// tests.
func WithClock(now func() time.Time) Option { return func(l *Ledger) { l.clock = now } }

// Open connects to the ledger at a postgres:// URL. It does not migrate: the error
// wraps ErrSchema if the schema is incompatible.
func Open(ctx context.Context, url string, options ...Option) (*Ledger, error) {
	l := newLedger(options)
	if err := l.openPools(ctx, url); err != nil {
		l.Close()
		return nil, err
	}
	if err := l.initialize(ctx); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func newLedger(options []Option) *Ledger {
	l := &Ledger{lookups: newIDCache(), lanes: newLaneCache(), watermarks: newWatermarks(), flows: newFlowCache(), trims: tableScan{pages: trimPages}}
	for _, o := range options {
		o(l)
	}
	return l
}

func (l *Ledger) openPools(ctx context.Context, url string) (err error) {
	if l.pooler, err = detectPooler(ctx, url); err != nil {
		return err
	}
	if _, err := resolveSearchPath(ctx, url); err != nil {
		return err
	}
	hot, reads := l.pooler.defaultPoolSizes()
	if l.hot, err = l.openPool(ctx, url, hotSettings, hot); err != nil {
		return err
	}
	l.reads, err = l.openPool(ctx, url, readSettings, reads)
	return err
}

// initialize checks the database, and makes a ledger with open pools ready for use.
func (l *Ledger) initialize(ctx context.Context) error {
	l.hot.background = newPoolShare(l.hot.conns)
	l.urgentReads = l.reads
	l.reads = l.reads.leavingOneConnection()
	l.unlimitedReads = newPoolShare(l.reads.conns)
	if err := checkSchema(ctx, l.hot); err != nil {
		return err
	}
	if err := l.hot.QueryRow(ctx, `SELECT ledger_id::text FROM meta`).Scan(&l.id); err != nil {
		return fmt.Errorf("read the ledger's id: %w", err)
	}
	if err := l.hot.QueryRow(ctx, `SELECT secret FROM link_secret`).Scan(&l.linkSecret); errors.Is(err, pgx.ErrNoRows) {
		return errImportUnfinished
	} else if err != nil {
		return fmt.Errorf("read the secret for unsubscribe links: %w", err)
	}
	if err := l.makeTodaysPartitions(ctx); err != nil {
		return err
	}
	l.evidenceSlots = make(chan struct{}, evidenceConnections)
	l.evidence = batch.NewGroup(evidenceConnections, evidenceLinger, l.insertEvidenceGroup)
	l.timelines = batch.NewGroup(int(l.reads.conns.Stat().MaxConns()), timelineLinger, l.readTimelines)
	return nil
}

// Close closes the connections.
func (l *Ledger) Close() {
	for _, p := range []*pool{l.hot, l.reads} {
		if p != nil {
			p.conns.Close()
		}
	}
}

// LogValue implements [slog.LogValuer]. It reports the detected connection pooler and the sizes of the two pools.
func (l *Ledger) LogValue() slog.Value {
	return slog.GroupValue(
		slog.String("pooler", l.pooler.String()),
		slog.Int("write_pool", int(l.hot.conns.Stat().MaxConns())),
		slog.Int("read_pool", int(l.reads.conns.Stat().MaxConns())),
	)
}

// LedgerID returns the unique ID assigned when the ledger was created. A restored
// backup has the same ID.
func (l *Ledger) LedgerID() string { return l.id }

// LinkSecret returns the secret that protects unsubscribe links. It is generated with
// the ledger and never changes.
func (l *Ledger) LinkSecret() []byte { return l.linkSecret }

// Commits returns the number of write transactions that this process has committed.
func (l *Ledger) Commits() int64 { return l.commits.Load() }

// clockArgument returns the argument for sqlNow: the test clock's time, or nil for the database clock.
func (l *Ledger) clockArgument() *time.Time {
	if l.clock == nil {
		return nil
	}
	t := l.clock()
	return &t
}

// sqlNow is the current time in SQL, which is constant within a statement. Pass Ledger.clockArgument() as $1.
const sqlNow = `coalesce($1::timestamptz, statement_timestamp())`

// inTransaction runs the function each in a transaction, and commits unless it returns an error.
func (l *Ledger) inTransaction(ctx context.Context, each func(tx pgx.Tx, now time.Time) error) (err error) {
	tx, err := l.hot.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() {
		// Roll back even after a panic, or if ctx has ended. After a commit, this does nothing.
		undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if e := tx.Rollback(undo); e != nil && !errors.Is(e, pgx.ErrTxClosed) {
			err = errors.Join(err, e)
		}
	}()
	var now time.Time
	if err := tx.QueryRow(ctx, `SELECT `+sqlNow, l.clockArgument()).Scan(&now); err != nil {
		return err
	}
	if err := each(tx, now.UTC()); err != nil {
		return err
	}
	if err := tx.Commit(ctx); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	l.commits.Add(1)
	return nil
}
