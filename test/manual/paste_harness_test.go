package manual

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// fakeHostCommands replaces the commands that would change the machine or a cluster. Each call is appended to the file
// "calls".
const fakeHostCommands = `
CALLS=$PWD/calls
record() { echo "$*" >>"$CALLS"; }
for name in systemctl useradd chgrp docker kubectl helm; do eval "$name() { record $name \"\$@\"; }"; done
runuser() { shift 3; "$@"; }
`

// pastedBlock is a block of the manual in an interactive shell, which continues after a command fails.
type pastedBlock struct {
	runbook
	text string
}

// findPastedBlock returns the first shell block of a page that contains the text.
func (r runbook) findPastedBlock(page, text string) pastedBlock {
	r.t.Helper()
	blocks := readPastableBlocks(r.t, e2e.RepoPath("docs", page))
	i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
	if i < 0 {
		r.t.Fatalf("%s has no block with %q", page, text)
	}
	return pastedBlock{r, blocks[i]}
}

// withProgram returns a block in which a shell script replaces a program, even for the block's child processes. The
// script can run the real program by its name.
func (b pastedBlock) withProgram(name, script string) pastedBlock {
	// The shell writes the file, because a file that this process has just written can be too busy to execute.
	const setUp = `cat >'%[1]s/%[2]s' <<'PROGRAM'
#!/bin/sh
PATH=${PATH#*:}
%[3]s
PROGRAM
chmod +x '%[1]s/%[2]s'
PATH='%[1]s':$PATH
`
	b.text = fmt.Sprintf(setUp, b.t.TempDir(), name, script) + b.text
	return b
}

// withFailing returns a block in which a program fails whenever its arguments contain text.
func (b pastedBlock) withFailing(program, text string) pastedBlock {
	const script = `case "$*" in *'%s'*) echo injected failure >&2; exit 1;; esac; exec %s "$@"`
	return b.withProgram(program, fmt.Sprintf(script, text, program))
}

// enter types a script into a new shell, with system paths moved into the terminal's directory. It reports whether the
// last command succeeded.
func (b pastedBlock) enter(script string) (output string, ok bool) {
	b.t.Helper()
	script = strings.NewReplacer(
		"/etc/", `"$ROOT"/etc/`,
		"/usr/local/", `"$ROOT"/usr/local/`,
		"/var/lib/", b.dir+"/var/lib/",
		" -g notifier", "",
		"--retry 30", "--retry 0",
	).Replace(b.ports.Replace(script))
	ctx, cancel := context.WithTimeout(b.t.Context(), testkit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "--norc", "--noediting", "-i")
	cmd.Dir = b.dir
	// PGHOST keeps psql away from the machine's own server if a URL is unset.
	cmd.Env = slices.Concat(b.env, []string{"PS1=", "PS2=", "ROOT=" + b.dir, "PGHOST=" + b.dir})
	cmd.Stdin = strings.NewReader(fakeHostCommands + script + "\necho last status: $?\n")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or the shell would take over the developer's terminal
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	status := regexp.MustCompile(`last status: (\d+)`).FindSubmatch(out)
	if status == nil {
		b.t.Fatalf("the shell closed: %v\n%s", err, out)
	}
	return string(out), string(status[1]) == "0"
}

// wantSuccess pastes the block after the commands in prelude, and returns the output.
func (b pastedBlock) wantSuccess(prelude string) string {
	b.t.Helper()
	out, ok := b.enter(prelude + "\n" + b.text)
	if !ok {
		b.t.Fatalf("after %q, the block failed:\n%s", prelude, out)
	}
	return out
}

// wantFailure pastes the block after the commands in prelude. The block must fail with the message.
func (b pastedBlock) wantFailure(prelude, message string) {
	b.t.Helper()
	if out, ok := b.enter(prelude + "\n" + b.text); ok || !strings.Contains(out, message) {
		b.t.Errorf("after %q: got success %t, want a failure with %q:\n%s", prelude, ok, message, out)
	}
}

// wantRefusal is like wantFailure, and the block must also change no file and call none of fakeHostCommands.
func (b pastedBlock) wantRefusal(prelude, message string) {
	b.t.Helper()
	b.wantNoChange(func() { b.wantFailure(prelude, message) })
}

func (b pastedBlock) wantNoChange(action func()) {
	b.t.Helper()
	before := b.readTree()
	action()
	if diff := cmp.Diff(before, b.readTree()); diff != "" {
		b.t.Errorf("files (-before +after):\n%s", diff)
	}
}

// readTree returns the contents of the files in the terminal's directory, by path.
func (b pastedBlock) readTree() map[string]string {
	b.t.Helper()
	files := map[string]string{}
	dir := os.DirFS(b.dir)
	e2e.RequireNoError(b.t, fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(dir, path)
		files[path] = string(text)
		return err
	}))
	return files
}

// brokenCommand returns a shell function that makes a command fail with the message "NAME failed".
func brokenCommand(name string) string {
	return name + "() { echo " + name + " failed >&2; return 1; }\n"
}

// absoluteRepoPath is like e2e.RepoPath, for commands that run outside the repository.
func absoluteRepoPath(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(e2e.RepoPath(name))
	e2e.RequireNoError(t, err)
	return path
}
