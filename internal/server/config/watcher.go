package config

import (
	"slices"
	"strings"
	"time"
)

const (
	// stableAfter exceeds the resolution of file times, which is two seconds at worst. A second write within one tick
	// leaves a file's stamp unchanged, so a stamp identifies the content only once it has been observed for this long.
	// The file's own times cannot show its age, because a file server has another clock.
	stableAfter = 2500 * time.Millisecond
	// rereadInterval limits how long a stamp is trusted, because network file systems cache metadata.
	rereadInterval = time.Minute
)

// Watcher detects changes to a project's files by polling. It compares their content, but reads a file only if its
// metadata cannot rule out a change.
type Watcher struct {
	files []watchedFile
	// readStamp is the function of that name, except in tests.
	readStamp func(path string) (s stamp, ok bool)
}

// watchedFile is a file or directory, which may be missing.
type watchedFile struct {
	path string
	// handled is the content that was last loaded or reported as a change, and polled is the latest content.
	handled, polled Digest
	stamp           stamp
	// stampedAt is when stamp was first observed, and readAt when polled was last read.
	stampedAt, readAt time.Time
}

// NewWatcher returns a Watcher for the files that p was loaded from, even if p is invalid.
func NewWatcher(p *Project) *Watcher {
	w := &Watcher{files: make([]watchedFile, 0, len(p.files)), readStamp: readStamp}
	for path, state := range p.files {
		w.files = append(w.files, watchedFile{path: path, handled: state.digest, polled: state.digest})
	}
	// The kernel finds neighboring paths faster.
	slices.SortFunc(w.files, func(a, b watchedFile) int { return strings.Compare(a.path, b.path) })
	return w
}

// NewKeysWatcher is like NewWatcher for KeysFileName alone.
func NewKeysWatcher(p *Project) *Watcher {
	w := NewWatcher(p)
	w.files = slices.DeleteFunc(w.files, func(f watchedFile) bool { return f.path != p.KeysFile() })
	return w
}

// Poll reports each change once, after two consecutive polls have seen the same content. The
// delay avoids loading files that are still being written.
func (w *Watcher) Poll() bool {
	isChanged, isStable := false, true
	now := time.Now()
	for i := range w.files {
		f := &w.files[i]
		previous := f.polled
		w.refresh(f, now)
		isChanged = isChanged || f.polled != f.handled
		isStable = isStable && f.polled == previous
	}
	if !isChanged || !isStable {
		return false
	}
	for i := range w.files {
		w.files[i].handled = w.files[i].polled
	}
	return true
}

// refresh updates f.polled in a poll that started at now.
func (w *Watcher) refresh(f *watchedFile, now time.Time) {
	s, ok := w.readStamp(f.path)
	if !ok || s != f.stamp || f.stampedAt.IsZero() {
		f.stamp = s
		f.stampedAt = time.Now() // not the start of the poll, which can precede the write
	}
	isStable := f.readAt.Sub(f.stampedAt) >= stableAfter
	// Reading an existing file can fail for a transient reason, such as a lack of file descriptors.
	wasUnreadable := f.polled == Digest{} && s != stamp{}
	if isStable && !wasUnreadable && now.Sub(f.readAt) < rereadInterval {
		return
	}
	f.readAt = now
	f.polled = digestPath(f.path)
}
