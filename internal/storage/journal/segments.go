package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// segmentsPerJournal sets the size of a segment, which is the unit of trimming.
	segmentsPerJournal = 64
	// segmentPeriod is how long a segment gets new entries, so that a quiet journal is trimmed by age too.
	segmentPeriod = 24 * time.Hour
)

// segment is one file of a part. Its name has the position of its first entry.
type segment struct {
	first Position
	size  int64
}

// segments holds the files of PartSends or PartChoices.
type segments struct {
	dir  string
	part Part
	kept time.Duration
	// all is ordered oldest first.
	all []segment
	// active is the newest file, or nil if the next entry starts a new one. A process never appends to a file of an
	// earlier one, or after an error, so no entry follows a torn frame.
	active *os.File
	// last is the position of the newest entry, and unsynced is true if active has changed since its last sync.
	last     Position
	unsynced bool
}

// openSegments lists a part's files, and reads the newest.
func openSegments(dir string, part Part, kept time.Duration) (*segments, error) {
	s := &segments{dir: dir, part: part, kept: kept}
	files, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		digits, isOwn := strings.CutPrefix(file.Name(), string(part)+"-")
		first, err := strconv.ParseInt(digits, 10, 64)
		if !isOwn || err != nil {
			continue
		}
		info, err := file.Info()
		if err != nil {
			return nil, err
		}
		s.all = append(s.all, segment{Position(first), info.Size()})
	}
	if len(s.all) > 0 {
		s.last, err = s.lastIn(s.all[len(s.all)-1])
	}
	return s, err
}

func (s *segments) path(of segment) string {
	return filepath.Join(s.dir, fmt.Sprintf("%s-%019d", s.part, of.first))
}

// lastIn returns the position of a segment's last readable entry, or the position before the segment if it has none.
func (s *segments) lastIn(of segment) (Position, error) {
	content, err := os.ReadFile(s.path(of))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	if frames, _ := decodeFrames(content); len(frames) > 0 {
		return frames[len(frames)-1].at, nil
	}
	return of.first - 1, nil
}

func (s *segments) size() (total int64) {
	for _, one := range s.all {
		total += one.size
	}
	return total
}

// sizeBefore returns the size of the files before the one that has the entry at p. Those files no longer change.
func (s *segments) sizeBefore(p Position) (total int64) {
	for i := 1; i < len(s.all) && s.all[i].first <= p; i++ {
		total += s.all[i-1].size
	}
	return total
}

// append writes an entry without a sync. started is true if it created a file.
func (s *segments) append(at Position, data []byte, maxSize int64) (started bool, err error) {
	if s.active != nil {
		newest := s.all[len(s.all)-1]
		if newest.size >= maxSize/segmentsPerJournal || at.Time().Sub(newest.first.Time()) >= segmentPeriod {
			if err := s.closeActive(); err != nil {
				return false, err
			}
		}
	}
	if s.active == nil {
		if s.active, err = os.OpenFile(s.path(segment{first: at}), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			return false, err
		}
		s.all = append(s.all, segment{first: at})
		started = true
	}
	framed := encodeFrame(at, data)
	if _, err := s.active.Write(framed); err != nil {
		s.undoWrite()
		return false, err
	}
	s.all[len(s.all)-1].size += int64(len(framed))
	s.last = at
	s.unsynced = true
	return started, nil
}

// undoWrite removes what a failed write has left, as far as the disk allows.
func (s *segments) undoWrite() {
	newest := s.all[len(s.all)-1]
	_ = s.active.Truncate(newest.size)
	_ = s.closeActive()
	if newest.size == 0 && os.Remove(s.path(newest)) == nil {
		s.all = s.all[:len(s.all)-1]
	}
}

func (s *segments) closeActive() error {
	if s.active == nil {
		return nil
	}
	err := errors.Join(s.active.Sync(), s.active.Close())
	s.active = nil
	s.unsynced = false
	return err
}

// hasExpired reports whether every entry of the oldest segment is too old to keep.
func (s *segments) hasExpired(now time.Time) bool {
	return len(s.all) > 0 && now.Sub(s.all[0].first.Time()) > s.kept+segmentPeriod
}

// removeOldest deletes the oldest segment.
func (s *segments) removeOldest() error {
	if len(s.all) == 1 {
		_ = s.closeActive() // its content no longer matters
	}
	if err := os.Remove(s.path(s.all[0])); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.all = slices.Delete(s.all, 0, 1)
	return nil
}

// after returns the segments that can have entries after a position.
func (s *segments) after(p Position) []segment {
	all := s.all
	for len(all) > 1 && all[1].first <= p {
		all = all[1:]
	}
	return slices.Clone(all)
}
