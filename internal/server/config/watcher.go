package config

// Watcher detects changes to a project's files by polling.
type Watcher struct {
	// handled is the snapshot that was last loaded or reported as a change, and polled is the latest snapshot.
	handled, polled snapshot
}

// NewWatcher returns a Watcher for the files that p was loaded from, even if p is invalid.
func NewWatcher(p *Project) *Watcher { return &Watcher{handled: p.files, polled: p.files} }

// Poll reports each change once, after two consecutive polls have seen the same content. The
// delay avoids loading files that are still being written.
func (w *Watcher) Poll() bool {
	previous := w.polled
	w.polled = previous.rescan()
	if w.polled.equal(w.handled) || !w.polled.equal(previous) {
		return false
	}
	w.handled = w.polled
	return true
}
