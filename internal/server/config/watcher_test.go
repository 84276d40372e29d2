package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/safetemplate"
)

// The files are laid out and updated as in a Kubernetes volume.
func TestWatcher(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const secret, policy = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST", "order: claim_first\nchannels: [{channel: webhook}]\n"
	const account = "channels: {webhook: {out: {secrets: {default: [\"file:secret\"]}}}}\n"
	dir := t.TempDir()
	files := map[string]string{FileName: account, "secret": secret, "policies/note.yaml": policy, "templates/note/webhook.yaml": "body: {}\n"}
	publish := func() {
		check(os.Symlink(writeFiles(t, files), filepath.Join(dir, "..data_tmp")))
		check(os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	}
	publish()
	for _, name := range []string{FileName, "secret", "policies", "templates"} {
		check(os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
	}
	active := loadProject(t, Sources{File: filepath.Join(dir, FileName), Required: true})
	version := func(p *Project) Digest {
		all := p.Channels.All()
		return p.AccountVersion(all[slices.Index(notifier.AllChannels(), notifier.ChannelWebhook)].Accounts["out"])
	}
	w := NewWatcher(active)
	for _, step := range []struct {
		name, file, content       string
		changed, invalid, rotated bool
	}{
		{name: "same content", file: "secret", content: secret},
		{name: "hidden file", file: "policies/.note.yaml.swp", content: "x"},
		{name: "secret of the same size", file: "secret", content: strings.Replace(secret, "TEST", "test", 1), changed: true, rotated: true},
		{name: "template", file: "templates/note/webhook.yaml", content: "body: {a: b}\n", changed: true},
		{name: "policy without a template", file: "policies/other.yaml", content: policy, changed: true, invalid: true},
		{name: "missing template added", file: "templates/other/webhook.yaml", content: "body: {}\n", changed: true},
		{name: "account renamed", file: FileName, content: strings.Replace(account, "out", "new", 1), changed: true},
	} {
		files[step.file] = step.content
		publish()
		if got, want := [3]bool{w.Poll(), w.Poll(), w.Poll()}, [3]bool{1: step.changed}; got != want {
			t.Fatalf("%s: polls returned %v, want %v", step.name, got, want)
		}
		next, _, err := active.Reload(testEnv)
		check(err)
		if err := next.Unusable(); (err != nil) != step.invalid || (version(next) != version(active)) != step.rotated {
			t.Fatalf("got %v and rotated %v, want %+v", err, version(next) != version(active), step)
		}
		if w = NewWatcher(next); !step.invalid {
			active = next
		}
	}
}

// newNoteProject loads a project with one email template, and returns the directory of that template.
func newNoteProject(t *testing.T) (p *Project, dir string) {
	t.Helper()
	root := writeFiles(t, map[string]string{
		FileName:                        "channels: {email: {main: {smtp: 'smtp://127.0.0.1:2525', from: a@example.com}}}\n",
		"policies/note.yaml":            "order: claim_first\nchannels: [email]\n",
		"templates/note/email.yaml":     "subject: Hi\nhtml_file: email.html\nhtml_layout: layout.html\n",
		"templates/note/email.html":     "apple",
		"templates/_shared/layout.html": "<p>{{content}}</p>",
	})
	p = loadProject(t, Sources{File: filepath.Join(root, FileName)})
	if err := p.Unusable(); err != nil {
		t.Fatal(err)
	}
	return p, filepath.Join(root, "templates", "note")
}

// overwrite changes a file's content in place, and keeps its modification time.
func overwrite(t *testing.T, file, content string) {
	t.Helper()
	before, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(file, []byte(content), 0o600), os.Chtimes(file, before.ModTime(), before.ModTime())); err != nil {
		t.Fatal(err)
	}
}

func expectPolls(t *testing.T, w *Watcher, want ...bool) {
	t.Helper()
	var got []bool
	for range want {
		got = append(got, w.Poll())
	}
	if !slices.Equal(got, want) {
		t.Errorf("polls returned %v, want %v", got, want)
	}
}

// Each change happens once the watcher has stopped reading the files.
func TestWatcher_SettledFiles(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(t *testing.T, dir string) error{
		"same size and modification time": func(t *testing.T, dir string) error {
			overwrite(t, filepath.Join(dir, "email.html"), "lemon")
			return nil
		},
		"directory replaced by a symbolic link": func(t *testing.T, dir string) error {
			next := t.TempDir()
			err := os.CopyFS(next, os.DirFS(dir))
			overwrite(t, filepath.Join(next, "email.html"), "lemon")
			return errors.Join(err, os.RemoveAll(dir), os.Symlink(next, dir))
		},
		"shared layout edited": func(_ *testing.T, dir string) error {
			return os.WriteFile(filepath.Join(dir, "..", "_shared", "layout.html"), []byte("<b>{{content}}</b>"), 0o600)
		},
		"shared layout overridden": func(_ *testing.T, dir string) error {
			return os.WriteFile(filepath.Join(dir, "layout.html"), []byte("{{content}}"), 0o600)
		},
		"file removed": func(_ *testing.T, dir string) error { return os.Remove(filepath.Join(dir, "email.html")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, dir := newNoteProject(t)
			time.Sleep(50 * time.Millisecond) // the file system's clock must tick, and it ignores synctest
			synctest.Test(t, func(t *testing.T) {
				w := NewWatcher(p)
				expectPolls(t, w, false)
				time.Sleep(stableAfter)
				expectPolls(t, w, false, false)
				if !p.files.isCurrent() {
					t.Error("isCurrent() = false before the change")
				}
				if err := change(t, dir); err != nil {
					t.Fatal(err)
				}
				expectPolls(t, w, false, true, false)
				if p.files.isCurrent() {
					t.Error("isCurrent() = true after the change")
				}
			})
		})
	}
}

// The stamps never change, as within one tick of the file system's clock, or while a file server's metadata is cached.
func TestWatcher_UnchangedStamp(t *testing.T) {
	t.Parallel()
	p, dir := newNoteProject(t)
	file := filepath.Join(dir, "email.html")
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher(p)
		w.readStamp = func(string) (stamp, bool) { return stamp{inode: 1}, true }
		expectPolls(t, w, false)

		time.Sleep(2 * time.Second)
		overwrite(t, file, "lemon")
		time.Sleep(10 * time.Second) // a late poll must read the file too
		expectPolls(t, w, false, true)

		overwrite(t, file, "mango")
		expectPolls(t, w, false, false) // the file is not read
		time.Sleep(rereadInterval)
		expectPolls(t, w, false, true)
	})
}

func TestWatcher_OversizedFileShrinks(t *testing.T) {
	t.Parallel()
	p, dir := newNoteProject(t)
	file := filepath.Join(dir, "email.html")
	overwrite(t, file, strings.Repeat("a", safetemplate.MaxOutput+1))
	next, _, err := p.Reload(testEnv)
	if err != nil || next.Errors() == 0 {
		t.Fatalf("Reload returned %v and no problem with the file's size", err)
	}
	w := NewWatcher(next)
	expectPolls(t, w, false, false)
	overwrite(t, file, "apple")
	expectPolls(t, w, false, true)
}
