package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const chartFile = "deploy/helm/notifier/Chart.yaml"

// sourceTree is a temporary copy of the files that determine the version.
type sourceTree struct {
	t   *testing.T
	dir string
	now time.Time // the time of the latest commit
}

// newSourceTree returns a git repository with one untagged commit, whose newest release is 0.9.9.
func newSourceTree(t *testing.T) *sourceTree {
	t.Helper()
	if testing.Short() {
		t.Skip("runs git and bash")
	}
	s := &sourceTree{t: t, dir: t.TempDir(), now: time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)}
	scripts, err := filepath.Abs("release")
	if err != nil {
		t.Fatal(err)
	}
	s.run("cp", "-R", scripts, ".")
	if !strings.Contains(s.run("cat", "release/commit.sh"), "archived='$Format") {
		t.Skip("the scripts of a source archive always report the archive's commit")
	}
	s.run("mkdir", "-p", filepath.Dir(chartFile))
	s.run("git", "init")
	s.commitRelease("0.9.9")
	return s
}

// try runs a command without the user's environment and git configuration, in a time zone other than UTC.
func (s *sourceTree) try(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TZ=EST5", "GIT_CONFIG_NOSYSTEM=1", "GIT_COMMITTER_DATE=" + s.now.Format(time.RFC3339)}
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (s *sourceTree) run(name string, args ...string) string {
	s.t.Helper()
	out, err := s.try(name, args...)
	if err != nil {
		s.t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return out
}

func (s *sourceTree) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// commit commits all files, an hour after the previous commit.
func (s *sourceTree) commit() {
	s.t.Helper()
	s.now = s.now.Add(time.Hour)
	s.run("git", "add", ".")
	s.run("git", "-c", "user.name=Ann", "-c", "user.email=ann@example.com", "commit", "--allow-empty", "-m", "change")
}

func (s *sourceTree) commitRelease(version string) {
	s.t.Helper()
	s.write("CHANGELOG.md", "## Unreleased\n\n## "+version+" - 2027-01-31\n\n- A change.\n\n## 0.1.0 - 2026-12-18\n")
	s.write(chartFile, "version: "+version+"\n")
	s.commit()
}

// wantVersion checks the version of the repository, of a shallow clone and of a source archive.
func (s *sourceTree) wantVersion(want string) {
	s.t.Helper()
	shallow := s.t.TempDir()
	s.run("git", "clone", "--depth=1", "file://"+s.dir, shallow)
	archive := s.t.TempDir()
	s.run("sh", "-c", `git archive HEAD | tar -xf - -C "$0"`, archive)
	for name, dir := range map[string]string{"repository": s.dir, "shallow clone": shallow, "archive": archive} {
		if got := s.run(filepath.Join(dir, "release/version.sh")); got != want {
			s.t.Errorf("%s: got version %q, want %q", name, got, want)
		}
	}
}

func TestRelease_Version(t *testing.T) {
	t.Parallel()
	s := newSourceTree(t)
	hash := func() string { return s.run("git", "rev-parse", "--short=12", "HEAD") }
	s.wantVersion("0.9.10-dev.20270131090000.g" + hash())

	s.run("git", "tag", "v0.9.9")
	s.wantVersion("0.9.9")

	s.write("new.go", "")
	if got, want := s.run("release/version.sh"), "0.9.10-dev.20270131090000.g"+hash()+".dirty"; got != want {
		t.Errorf("with uncommitted changes: got %q, want %q", got, want)
	}
	s.commit()
	s.wantVersion("0.9.10-dev.20270131100000.g" + hash())

	// The changelog takes precedence over an older tag.
	s.commitRelease("0.10.0")
	s.wantVersion("0.10.1-dev.20270131110000.g" + hash())

	s.run("rm", "-rf", ".git")
	if out, err := s.try("release/version.sh"); err == nil {
		t.Errorf("without a commit: got %q, want an error", out)
	}
	if got := s.run("env", "VERSION=v1.2.3-rc.1", "release/version.sh"); got != "1.2.3-rc.1" {
		t.Errorf("with VERSION: got %q, want 1.2.3-rc.1", got)
	}
}

// The script fails if it cannot parse the newest release in the project's own changelog.
func TestRelease_ChangelogHasVersion(t *testing.T) {
	t.Parallel()
	s := newSourceTree(t)
	s.write("CHANGELOG.md", readProse(t, "CHANGELOG.md"))
	s.run("release/version.sh")
}

func TestRelease_CheckTag(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, tag  string
		file, text string // a change that is committed before the tag
		wantError  string
	}{
		{name: "consistent", tag: "v0.9.9"},
		{name: "ahead of the changelog", tag: "v0.10.0", wantError: "newest release"},
		{name: "older release", tag: "v0.1.0", wantError: "newest release"},
		{name: "prerelease", tag: "v0.9.9-rc.1", wantError: "of the form v1.2.3"},
		{name: "stale chart", tag: "v0.9.9", file: chartFile, text: "version: 0.9.8\n", wantError: chartFile},
		{
			name: "unreleased entries", tag: "v0.9.9", wantError: "under Unreleased",
			file: "CHANGELOG.md", text: "## Unreleased\n\n- A fix.\n\n## 0.9.9 - 2027-01-31\n",
		},
		{
			name: "invalid newer heading", tag: "v0.9.9", wantError: "invalid release heading",
			file: "CHANGELOG.md", text: "## v1.0\n\n## 0.9.9 - 2027-01-31\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSourceTree(t)
			if c.file != "" {
				s.write(c.file, c.text)
				s.commit()
			}
			s.run("git", "tag", c.tag)
			// VERSION must not make a wrong tag pass.
			out, err := s.try("env", "VERSION="+c.tag, "release/check-tag.sh", c.tag)
			if (err != nil) != (c.wantError != "") || !strings.Contains(out, c.wantError) {
				t.Errorf("got %q, %v; want error %q", out, err, c.wantError)
			}
		})
	}
}
