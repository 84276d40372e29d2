package sqlite

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// Probe fails like Accept when the disk is full. max_page_count simulates that, with the same error.
func TestProbe_FullDisk(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	grow := func(pages string) {
		t.Helper()
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			_, err := w.queryRow("PRAGMA max_page_count = " + pages)
			return err
		}))
	}
	requireNoError(t, l.Probe(t.Context()))
	grow("1") // SQLite raises this to the current size
	full := error(nil)
	for i := 0; full == nil && i < 1000; i++ {
		in := newIntent("k-" + strconv.Itoa(i))
		in.Deliveries[0].Content = make([]byte, 8<<10)
		_, full = l.Accept(t.Context(), []ledger.Intent{in})
	}
	if full == nil || !strings.Contains(full.Error(), "full") {
		t.Fatalf("got %v, want that the disk is full", full)
	}
	for range 3 {
		if err := l.Probe(t.Context()); err == nil || !strings.Contains(err.Error(), "full") {
			t.Errorf("got %v while the disk is full, want that", err)
		}
	}
	grow("1000000")
	requireNoError(t, l.Probe(t.Context()))
	_, err := l.Accept(t.Context(), []ledger.Intent{newIntent("after")})
	requireNoError(t, err)
	for _, wrong := range append(l.Check(t.Context()), l.CheckQueueCounts(t.Context())...) {
		t.Errorf("check: %s", wrong)
	}
}

// Repeated probes neither grow the file nor count as commits.
func TestProbe_LeavesNothing(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	pages := func() (n int64) {
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			r, err := w.queryRow("PRAGMA page_count")
			n = r.int(0)
			return err
		}))
		return n
	}
	requireNoError(t, l.Probe(t.Context()))
	requireNoError(t, l.Probe(t.Context()))
	before, commits := pages(), l.Commits()
	for range 50 {
		requireNoError(t, l.Probe(t.Context()))
	}
	if got := pages(); got != before {
		t.Errorf("got %d pages after 50 probes, want %d", got, before)
	}
	if got := l.Commits(); got != commits {
		t.Errorf("probes were counted as %d commits", got-commits)
	}
}

// Writes fail while the file is moved or replaced, because a restart would lose them. They resume once
// it is moved back.
func TestProbe_FileMoved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ledger.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, l.Close()) })
	refused := func() bool { return l.Probe(t.Context()) != nil }
	await := func(what string, cond func() bool) {
		t.Helper()
		for deadline := time.Now().Add(2 * time.Minute); !cond(); <-time.After(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("waited in vain for: %s", what)
			}
		}
	}
	for name, replace := range map[string]func(){"gone": func() {}, "another": func() { requireNoError(t, os.WriteFile(path, nil, 0o600)) }} {
		requireNoError(t, l.Probe(t.Context()))
		requireNoError(t, os.Rename(path, path+".old"))
		replace()
		await(name+": no writes", refused)
		if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent(name)}); err == nil || !strings.Contains(err.Error(), "moved or removed while open; put the file back") {
			t.Errorf("%s: got %v, want that the ledger was moved", name, err)
		}
		requireNoError(t, os.Rename(path+".old", path))
		requireNoError(t, l.Probe(t.Context()))
	}
}
