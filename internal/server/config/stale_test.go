package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A load calls getenv after it has read the configuration file, so getenv can edit that file during the load.
func TestReload_EditDuringTheLoad(t *testing.T) {
	t.Parallel()
	const settings = "channels: {email: {main: {smtp: 'smtp://127.0.0.1:2525', from: '%s@${PASSWORD}.test'}}}\n"
	p, _ := newNoteProject(t)
	sender := "a"
	edit := func() { overwrite(t, p.Source, fmt.Sprintf(settings, sender)) }
	editUntil := func(length int) func(string) string {
		return func(name string) string {
			if len(sender) < length {
				sender += "a"
				edit()
			}
			return testEnv(name)
		}
	}
	edit()

	next, _, err := p.Reload(editUntil(2))
	if err != nil {
		t.Fatal(err)
	}
	if got := next.Channels.Email["main"].From; !strings.HasPrefix(got, "aa@") {
		t.Errorf("the sender is %q, want the edited one", got)
	}
	if _, _, err := p.Reload(editUntil(50)); !strings.Contains(fmt.Sprint(err), "kept changing") {
		t.Errorf("got %v, want an error because the file changes in every load", err)
	}
}

// The template's directory lists the same names before and after the change.
func TestWatcher_LinkTargetAppears(t *testing.T) {
	t.Parallel()
	p, dir := newNoteProject(t)
	target := filepath.Join(t.TempDir(), "layout.html")
	if err := os.Symlink(target, filepath.Join(dir, "layout.html")); err != nil {
		t.Fatal(err)
	}
	next, _, err := p.Reload(testEnv)
	if err != nil {
		t.Fatal(err)
	}
	w := NewWatcher(next)
	expectPolls(t, w, false, false)
	if err := os.WriteFile(target, []byte("{{content}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	expectPolls(t, w, false, true)
}

func TestWatcher_WithoutStamps(t *testing.T) {
	t.Parallel()
	p, dir := newNoteProject(t)
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher(p)
		w.readStamp = func(string) (stamp, bool) { return stamp{}, false }
		expectPolls(t, w, false)
		time.Sleep(stableAfter)
		expectPolls(t, w, false, false)
		overwrite(t, filepath.Join(dir, "email.html"), "lemon")
		expectPolls(t, w, false, true)
	})
}

// The file cannot be read in the poll that settles its stamp, and is unchanged afterwards.
func TestWatcher_TransientReadError(t *testing.T) {
	t.Parallel()
	p, _ := newNoteProject(t)
	hidden := p.Source + ".hidden"
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher(p)
		w.readStamp = func(string) (stamp, bool) { return stamp{inode: 1}, true }
		expectPolls(t, w, false)
		time.Sleep(stableAfter)
		hideErr := os.Rename(p.Source, hidden)
		expectPolls(t, w, false)
		if err := errors.Join(hideErr, os.Rename(hidden, p.Source)); err != nil {
			t.Fatal(err)
		}
		expectPolls(t, w, false, false)
	})
}
