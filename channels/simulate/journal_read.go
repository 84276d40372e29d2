package simulate

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
)

// ReadLog reads a provider log, ignoring an incomplete last line.
func ReadLog(path string) ([]Entry, error) { return new(logReader).read(path) }

// logReader decodes each line of a growing log only once, because tests poll it.
type logReader struct {
	mu      sync.Mutex
	entries []Entry
	offset  int64 // the end of the last entry's line
}

func (l *logReader) read(path string) ([]Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open the provider log: %w", err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() < l.offset { // the log was truncated
		l.entries = nil
		l.offset = 0
	}
	if l.offset > 0 {
		if _, err := f.Seek(l.offset, io.SeekStart); err != nil {
			return nil, fmt.Errorf("read the provider log: %w", err)
		}
	}
	r := bufio.NewReaderSize(f, 1<<16)
	for {
		line, err := r.ReadBytes('\n')
		if err == io.EOF {
			return slices.Clone(l.entries), nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the provider log %q: %w", path, err)
		}
		var e Entry
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, fmt.Errorf("read the provider log %q: line %d: %w", path, len(l.entries)+1, err)
		}
		l.entries = append(l.entries, e)
		l.offset += int64(len(line))
	}
}
