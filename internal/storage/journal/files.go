package journal

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/notifier/notifier/internal/storage/osfile"
)

// Files is a Log in a directory, for one process. Choices are synced as they are appended, and sends at each heartbeat.
// Every call opens the directory if necessary, so an unusable one does not stop the server, and works once it is fixed.
type Files struct {
	// Ledger, if set, is the file of the ledger that owns the journal. Set it before the first call.
	Ledger string

	dir       string
	maxSize   int64
	isCrowded func() bool

	// lock is a semaphore, so that calls can give up while another waits for a hanging disk.
	lock chan struct{}
	// open is nil until the directory has been opened.
	open *openFiles
	// unusable is set after Close, or if another process had the directory. That process may run a copy of the ledger, so
	// this one must not take over later.
	unusable error
	budget   Budget
}

type openFiles struct {
	// stateFile holds state, and is locked.
	stateFile      *os.File
	state          fileState
	sends, choices *segments
	unstored       *unstoredFile
}

// fileState is overwritten in place, which needs no free space.
type fileState struct {
	Start, Last, Beat, Mark Position
	// LastSend and LastChoice are the newest entries at the last heartbeat. They reveal a truncated or deleted file.
	LastSend, LastChoice Position
	// EarlierSends and EarlierChoices are the sizes of the files before those entries' files, and reveal a loss among them.
	EarlierSends, EarlierChoices int64
}

// NewFiles returns the journal in dir. isCrowded applies IsCrowded to its disk. The caller must close the journal.
func NewFiles(dir string, maxSize int64, isCrowded func() bool) *Files {
	return &Files{dir: dir, maxSize: maxSize, isCrowded: isCrowded, lock: make(chan struct{}, 1)}
}

// use calls run with the open directory and f.lock held.
func (f *Files) use(ctx context.Context, run func(*openFiles) error) (err error) {
	if err := f.acquire(ctx); err != nil {
		return err
	}
	defer func() { <-f.lock }()
	if f.unusable != nil {
		return f.unusable
	}
	if f.open == nil {
		if f.open, err = f.openDirectory(); err != nil {
			return err
		}
	}
	return run(f.open)
}

// acquire takes f.lock. It takes a free one even if ctx has ended.
func (f *Files) acquire(ctx context.Context) error {
	select {
	case f.lock <- struct{}{}:
		return nil
	default:
	}
	select {
	case f.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for %s: %w", f.dir, ctx.Err())
	}
}

func (f *Files) openDirectory() (_ *openFiles, err error) {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return nil, err
	}
	o := new(openFiles)
	if o.stateFile, err = os.OpenFile(filepath.Join(f.dir, "state"), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, o.close())
		}
	}()
	const lockedByte = 1 << 30
	if locked, err := osfile.TryLock(o.stateFile, lockedByte); err != nil {
		return nil, fmt.Errorf("lock %s: %w", f.dir, err)
	} else if !locked {
		f.unusable = fmt.Errorf("another server uses %s: give each copy of a ledger its own journal.dir, and restart", f.dir)
		return nil, f.unusable
	}
	if err := f.takeOwnership(); err != nil {
		return nil, err
	}
	if o.sends, err = openSegments(f.dir, PartSends, SendsKept); err != nil {
		return nil, err
	}
	if o.choices, err = openSegments(f.dir, PartChoices, ChoicesKept); err != nil {
		return nil, err
	}
	if o.unstored, err = openUnstored(filepath.Join(f.dir, string(PartUnstored))); err != nil {
		return nil, err
	}
	if err := o.readState(); err != nil {
		return nil, err
	}
	return o, nil
}

// readState loads o.state, and corrects it from the other files.
func (o *openFiles) readState() error {
	content, err := io.ReadAll(o.stateFile)
	if err != nil {
		return err
	}
	s := &o.state
	if frames, _ := decodeFrames(content); len(frames) == 1 {
		if _, err := binary.Decode(frames[0].data, binary.BigEndian, s); err != nil {
			*s = fileState{}
		}
	}
	s.Last = max(s.Last, o.sends.last, o.choices.last)
	for _, entry := range o.unstored.entries {
		s.Last = max(s.Last, entry.at)
	}
	if s.Start == 0 {
		s.Start = s.Last // the state is lost, so nothing shows which files are missing
	}
	if o.sends.last < s.LastSend || o.sends.sizeBefore(s.LastSend) < s.EarlierSends {
		s.Start = max(s.Start, s.LastSend)
	}
	if o.choices.last < s.LastChoice || o.choices.sizeBefore(s.LastChoice) < s.EarlierChoices {
		s.Start = max(s.Start, s.LastChoice)
	}
	return nil
}

func (o *openFiles) writeState() error {
	data, err := binary.Append(nil, binary.BigEndian, &o.state)
	if err == nil {
		_, err = o.stateFile.WriteAt(encodeFrame(o.state.Last, data), 0)
	}
	return err
}

func (o *openFiles) nextPosition() Position {
	s := &o.state
	s.Last = max(s.Last+1, Position(time.Now().UnixMicro()))
	if s.Start == 0 {
		s.Start = s.Last
	}
	return s.Last
}

func (o *openFiles) segmentsOf(part Part) *segments {
	if part == PartSends {
		return o.sends
	}
	return o.choices
}

// Append implements Log.
func (f *Files) Append(ctx context.Context, part Part, data []byte) (at Position, err error) {
	var written *os.File
	var started bool
	err = f.use(ctx, func(o *openFiles) (err error) {
		at = o.nextPosition()
		if part == PartUnstored {
			written = o.unstored.file
			return o.unstored.append(at, data, MaxUnstored(f.maxSize))
		}
		started, err = o.segmentsOf(part).append(at, data, f.maxSize)
		written = o.segmentsOf(part).active
		return err
	})
	if err == nil && part != PartSends {
		err = syncFile(written)
	}
	if err == nil && started {
		err = osfile.SyncDir(f.dir)
	}
	return at, err
}

// syncFile is called without f.lock, so that a permit does not wait for it. A file is synced before it is closed.
func syncFile(file *os.File) error {
	if err := file.Sync(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// Read implements Log.
func (f *Files) Read(ctx context.Context, part Part, after Position, yield func(Position, []byte) error) error {
	var frames []frame
	var of *segments
	var files []segment
	err := f.use(ctx, func(o *openFiles) error {
		if part == PartUnstored {
			frames = o.unstored.after(after)
		} else {
			of = o.segmentsOf(part)
			files = of.after(after)
		}
		return nil
	})
	if err == nil {
		err = yieldFrames(ctx, frames, after, yield)
	}
	var damage error
	for i := 0; i < len(files) && err == nil; i++ {
		content, readErr := os.ReadFile(of.path(files[i]))
		if readErr != nil && !errors.Is(readErr, fs.ErrNotExist) {
			return readErr
		}
		// The file may have grown since it was listed.
		frames, size := decodeFrames(content[:min(int64(len(content)), files[i].size)])
		if int64(size) < files[i].size {
			damage = fmt.Errorf("%w: %s is unreadable after byte %d", ErrDamaged, of.path(files[i]), size)
		}
		err = yieldFrames(ctx, frames, after, yield)
	}
	if err != nil {
		return err
	}
	return damage
}

func yieldFrames(ctx context.Context, frames []frame, after Position, yield func(Position, []byte) error) error {
	for _, one := range frames {
		if one.at <= after {
			continue
		}
		if err := yield(one.at, one.data); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// DeleteUnstored implements Log.
func (f *Files) DeleteUnstored(ctx context.Context, at Position) error {
	return f.use(ctx, func(o *openFiles) error { return o.unstored.delete(at) })
}

// Head implements Log.
func (f *Files) Head(ctx context.Context) (h Head, err error) {
	err = f.use(ctx, func(o *openFiles) error {
		s := &o.state
		h = Head{Start: s.Start, Last: s.Last, Beat: s.Beat, Mark: s.Mark, Now: time.Now()}
		return nil
	})
	return h, err
}

// Beat implements Log.
func (f *Files) Beat(ctx context.Context, mark Position) (previous, now Position, err error) {
	if err := f.reopenIfRemoved(ctx); err != nil {
		return 0, 0, err
	}
	var unsynced *os.File
	var lastSend, lastChoice Position
	err = f.use(ctx, func(o *openFiles) error {
		previous = o.state.Last
		now = o.nextPosition()
		lastSend, lastChoice = o.sends.last, o.choices.last
		if o.sends.unsynced {
			unsynced = o.sends.active
			o.sends.unsynced = false
		}
		return nil
	})
	if err == nil && unsynced != nil {
		err = syncFile(unsynced)
	}
	if err != nil {
		return 0, 0, err
	}
	crowded := f.isCrowded()
	return previous, now, f.use(ctx, func(o *openFiles) error {
		s := &o.state
		s.Beat = now
		s.Mark = max(s.Mark, mark)
		s.LastSend, s.LastChoice = lastSend, lastChoice
		// After a crash during the trimming, the removed files must not count as lost.
		s.EarlierSends, s.EarlierChoices = 0, 0
		err := o.trim(f.budget.Limit(f.maxSize, o.size(), crowded))
		s.EarlierSends = o.sends.sizeBefore(lastSend)
		s.EarlierChoices = o.choices.sizeBefore(lastChoice)
		return errors.Join(err, o.writeState())
	})
}

// reopenIfRemoved starts a new journal if someone has deleted the directory, as when they needed space.
func (f *Files) reopenIfRemoved(ctx context.Context) error {
	return f.use(ctx, func(o *openFiles) error {
		if _, err := os.Stat(o.stateFile.Name()); !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		f.open = nil
		return o.close()
	})
}

func (o *openFiles) size() int64 { return o.sends.size() + o.choices.size() + o.unstored.used }

// trim deletes the segments that are too old, and the oldest ones while the journal is larger than limit.
func (o *openFiles) trim(limit int64) error {
	for _, part := range []*segments{o.sends, o.choices} {
		for part.hasExpired(time.Now()) || len(part.all) > 0 && o.size() > limit {
			last, err := part.lastIn(part.all[0])
			if err != nil {
				return err
			}
			// The state must show the loss first, or a crash would hide it.
			o.state.Start = max(o.state.Start, last)
			if err := o.writeState(); err != nil {
				return err
			}
			if err := part.removeOldest(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close syncs and closes the files.
func (f *Files) Close() error {
	f.lock <- struct{}{}
	defer func() { <-f.lock }()
	f.unusable = fs.ErrClosed
	if f.open == nil {
		return nil
	}
	o := f.open
	f.open = nil
	return o.close()
}

func (o *openFiles) close() error {
	var errs []error
	for _, part := range []*segments{o.sends, o.choices} {
		if part != nil {
			errs = append(errs, part.closeActive())
		}
	}
	if o.unstored != nil {
		errs = append(errs, o.unstored.file.Close())
	}
	return errors.Join(append(errs, o.stateFile.Close())...)
}
