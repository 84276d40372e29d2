// Package sqlite implements the ledger in a single SQLite file, for one process.
//
// Successful writes are durable (WAL, synchronous=FULL). A delivery has at most one
// outcome, a fence is never issued twice, and a lock keeps other processes out. The
// data is not replicated, so it does not survive loss of the disk.
//
// A single writer goroutine groups concurrent calls into one transaction and one
// fsync. Readers use separate connections and never wait for the writer.
package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"modernc.org/sqlite"

	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/osfile"
)

// ErrClosed is returned by operations that had not started when the ledger was closed.
var ErrClosed = errors.New("ledger is closed")

const (
	// writerCacheKiB limits the writer's page cache; the working set is small. SQLite scans the whole
	// cache in a commit that splits an index page, which random idempotency keys often cause, so a
	// larger cache is slower.
	writerCacheKiB = 4 << 10
	readerCacheKiB = 1 << 10
	readers        = 2
	// busyTimeout is how long a statement waits for another program's lock, such as that of a backup or
	// the sqlite3 shell.
	busyTimeout = 5 * time.Second
	// checkpointPages is the WAL size that triggers a checkpoint, and journalBytes the size to which
	// the WAL file is then truncated.
	checkpointPages = 4000
	journalBytes    = 64 << 20
)

// Ledger is an open ledger. It is safe for concurrent use.
type Ledger struct {
	id          string
	secret      []byte
	now         func() time.Time
	locks       locks
	file        ledgerFile
	releaseScan releaseScan
	// reads is for any query, such as a tenant's listing. urgentReads has connections of its own, and is only for
	// lookups by key and for the queries that sending needs.
	reads, urgentReads *sql.DB
	timelines          timelineConns
	pages              chan struct{} // a semaphore; see inPageSnapshot
	statements         sync.Map      // query text to *sql.Stmt; see preparedReads
	// ops queues operations for a group commit. permits queues those that are committed at once.
	ops     chan *op
	permits chan *op
	direct  chan *op // runs outside a transaction
	closing chan struct{}
	ended   chan struct{}
	close   sync.Once
	closed  error
	queued  *queueCounter
	commits atomic.Int64
	codec   compression.Codec
}

type settings struct {
	now func() time.Time
	vfs string
	// export opens only an existing ledger, even one that was moved.
	export bool
}

// Option configures Open.
type Option func(*settings)

// WithClock makes the ledger use now instead of time.Now.
func WithClock(now func() time.Time) Option { return func(s *settings) { s.now = now } }

// WithVFS opens the file through a registered SQLite VFS, such as one that records
// syncs.
func WithVFS(name string) Option { return func(s *settings) { s.vfs = name } }

// Open opens or creates the ledger at path and migrates its schema. The error wraps
// ErrLocked if another process has the ledger open. A copy made by Backup opens with
// a notifier.PauseRewound.
func Open(ctx context.Context, path string, opts ...Option) (*Ledger, error) {
	s := settings{now: time.Now}
	for _, o := range opts {
		o(&s)
	}
	path, err := realPath(path)
	if err != nil {
		return nil, fmt.Errorf("open ledger: %w", err)
	}
	l, err := openFile(ctx, path, s)
	if err != nil {
		return nil, withLockAdvice(err, isOnNetworkShare(path))
	}
	return l, nil
}

// Create creates the ledger at path. If the process runs as root, the files get the same owner as after Restore, so that
// the server can open them. It is meant for the init and migrate commands.
func Create(ctx context.Context, path string) error {
	return Update(ctx, path, func(*Ledger) error { return nil })
}

// Update is like Create, but also changes the ledger, which may exist.
func Update(ctx context.Context, path string, change func(*Ledger) error) error {
	path, err := followLinks(path)
	if err != nil {
		return err
	}
	owner, err := findOwner(path)
	if err != nil {
		return err
	}
	l, err := Open(ctx, path)
	if err != nil {
		return err
	}
	return errors.Join(change(l), l.Close(), owner.give(path), owner.give(path+".lock"))
}

// openFile locks and opens the ledger at a path that realPath returned.
func openFile(ctx context.Context, path string, s settings) (*Ledger, error) {
	// A commit needs only the file's data and size on disk. Skipping its timestamps avoids a write to
	// the file system's journal.
	if _, err := sqlite.Fdatasync(true); err != nil && !errors.Is(err, sqlite.ErrFdatasyncUnavailable) {
		return nil, fmt.Errorf("open ledger: %w", err)
	}
	locked, err := lockLedger(path, os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := removeKilledRestore(path); err != nil { // the ledger is usable even if those files remain
		slog.Warn("cannot remove the files of an interrupted restore: fix their permissions or the disk, and restart; until then, "+
			"delete nothing, and do not open a ledger in a before-restore directory, which may be a hard link to the live one", "ledger", path, "err", err)
	}
	l := &Ledger{now: s.now, locks: locked, ops: make(chan *op), permits: make(chan *op), direct: make(chan *op), closing: make(chan struct{}), ended: make(chan struct{}), queued: newQueueCounter()}
	var w *writer
	l.file.path = path
	if l.file.file, err = locked.itself.Stat(); err == nil {
		err = verifyBeforeOpen(ctx, locked.itself, s.export)
	}
	if err == nil {
		w, err = l.openConnections(ctx, path, s)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open ledger %q: %w", path, err), locked.unlock())
	}
	go l.runWriter(w)
	if err := l.writeAndWait(ctx, (*writer).pauseIfBackup); err != nil {
		return nil, errors.Join(fmt.Errorf("open ledger %q: %w", path, err), l.Close())
	}
	return l, nil
}

// realPath resolves symbolic links, so that all paths to a file use the same lock. The file need not exist.
func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	real, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		if real, err = filepath.EvalSymlinks(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
			return path, nil // opening the file reports the missing directory
		}
		real = filepath.Join(real, filepath.Base(path))
	}
	return real, err
}

func (l *Ledger) openConnections(ctx context.Context, path string, s settings) (*writer, error) {
	if err := osfile.SyncDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	c, err := openConn(path, s.vfs)
	if err != nil {
		return nil, err
	}
	for _, setting := range []string{
		"busy_timeout(" + strconv.FormatInt(busyTimeout.Milliseconds(), 10) + ")",
		"journal_mode(WAL)",
		"synchronous(" + syncMode + ")",
		"fullfsync(1)", // on macOS, a plain fsync does not flush the disk's cache
		"cache_size(-" + strconv.Itoa(writerCacheKiB) + ")",
		"wal_autocheckpoint(" + strconv.Itoa(checkpointPages) + ")",
		"journal_size_limit(" + strconv.Itoa(journalBytes) + ")",
		"temp_store(MEMORY)",
		"secure_delete(ON)", // always, because rows leave copies when they move between pages
	} {
		if err := c.execScript("PRAGMA " + setting); err != nil {
			return nil, errors.Join(fmt.Errorf("set %s: %w", setting, err), c.close())
		}
	}
	if l.id, err = migrate(ctx, c, l.now(), s.export); err != nil {
		return nil, errors.Join(err, c.close())
	}
	if l.secret, err = loadOrCreateLinkSecret(c); err != nil {
		return nil, errors.Join(fmt.Errorf("read the secret for unsubscribe links: %w", err), c.close())
	}
	if err := markAsNeedingLog(c); err != nil { // before any reader can delay a checkpoint
		return nil, errors.Join(err, c.close())
	}
	w, err := newWriter(c, l.now)
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	if err := l.openReadConnections(path, s.vfs); err != nil {
		return nil, errors.Join(err, c.close())
	}
	if w.checkpoints, err = openCheckpointer(c, path, s.vfs); err != nil {
		return nil, errors.Join(err, l.closeReadConnections(), c.close())
	}
	if err := l.queued.start(l.reads); err != nil {
		return nil, errors.Join(err, w.checkpoints.close(), l.closeReadConnections(), c.close())
	}
	w.suppressions.startLoading(l.reads, l.queued.counted)
	return w, nil
}

func (l *Ledger) openReadConnections(path, vfs string) (err error) {
	if l.reads, err = openReaders(path, vfs); err != nil {
		return err
	}
	if l.urgentReads, err = openReaders(path, vfs); err != nil {
		return errors.Join(err, l.reads.Close())
	}
	for _, db := range []*sql.DB{l.reads, l.urgentReads} {
		db.SetMaxOpenConns(readers)
		db.SetMaxIdleConns(readers)
	}
	l.pages = make(chan struct{}, readers-1)
	if l.timelines, err = openTimelineConns(path, vfs); err != nil {
		return errors.Join(err, l.reads.Close(), l.urgentReads.Close())
	}
	return nil
}

func (l *Ledger) closeReadConnections() error {
	return errors.Join(l.timelines.close(readers), closeReaders(l.reads), closeReaders(l.urgentReads))
}

func openReaders(path, vfs string) (*sql.DB, error) {
	return sql.Open("sqlite", buildDSN(path, vfs, url.Values{"mode": {"ro"}, "_pragma": {
		"busy_timeout(" + strconv.FormatInt(busyTimeout.Milliseconds(), 10) + ")",
		"cache_size(-" + strconv.Itoa(readerCacheKiB) + ")",
		"query_only(1)",
	}}))
}

// openWithoutLog opens the main file alone, without locks. The file can be inconsistent, or change during a read.
func openWithoutLog(path string) (*sql.DB, error) {
	return sql.Open("sqlite", buildDSN(path, "", url.Values{"mode": {"ro"}, "immutable": {"1"}}))
}

// closeReaders closes the read-only connections, and briefly waits for those of cancelled reads, which database/sql
// closes in the background. The writer's connection copies the write-ahead log to the database only if it closes last.
func closeReaders(db *sql.DB) error {
	err := db.Close()
	deadline := time.Now().Add(time.Second)
	for db.Stats().OpenConnections > 0 && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
	return err
}

func buildDSN(path, vfs string, q url.Values) string {
	if vfs != "" {
		q.Set("vfs", vfs)
	}
	return (&url.URL{Scheme: "file", Path: filepath.ToSlash(path), RawQuery: q.Encode()}).String()
}

// Close waits for the current commit, closes the file and releases the lock.
// Operations that have not started return ErrClosed.
func (l *Ledger) Close() error {
	l.close.Do(func() {
		close(l.closing)
		l.queued.stopCounting() // it uses a connection that is about to be closed
		<-l.ended
	})
	return l.closed
}

// ID returns the unique ID assigned when the ledger was created. A restored backup has
// the same ID.
func (l *Ledger) ID() string { return l.id }

// LinkSecret returns the secret that protects unsubscribe links. It is generated with
// the ledger and never changes.
func (l *Ledger) LinkSecret() []byte { return l.secret }

// Commits returns the number of transactions committed since Open.
func (l *Ledger) Commits() int64 { return l.commits.Load() }
