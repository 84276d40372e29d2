package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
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
