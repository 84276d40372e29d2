package features

import (
	"bytes"
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// adminShell runs commands in a project's directory.
type adminShell struct {
	t   *testing.T
	dir string
	sim *simulate.Server
	env []string
}

// newAdminShell returns a shell in a SQLite project with the type note.
func newAdminShell(t *testing.T) *adminShell {
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	return &adminShell{t: t, dir: dir, sim: sim, env: []string{testkit.AllowKeyless, e2e.ListenVariable + "=127.0.0.1:0"}}
}

func (o *adminShell) export(name, value string) { o.env = append(o.env, name+"="+value) }

func (o *adminShell) path(name string) string { return filepath.Join(o.dir, name) }

// read returns a file's content, or "" if it is missing.
func (o *adminShell) read(name string) string {
	text, _ := os.ReadFile(o.path(name))
	return string(text)
}

// list returns the names in a directory, including hidden ones.
func (o *adminShell) list(dir string) (names []string) {
	entries, _ := os.ReadDir(o.path(dir))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// configure appends a setting to notifier.yaml.
func (o *adminShell) configure(line string) {
	testkit.WriteFiles(o.t, o.dir, map[string]string{e2e.ConfigName: o.read(e2e.ConfigName) + line + "\n"})
}

// startNode starts a server, and points the commands at it.
func (o *adminShell) startNode() *e2e.Server {
	s := e2e.NewServer(o.t, testkit.Binary(o.t), o.dir)
	s.Start()
	o.export("NOTIFIER_SERVER", s.URL())
	return s
}

// runFor runs a command after some shell code, and kills it at the limit. code is then -1.
func (o *adminShell) runFor(limit time.Duration, prelude, args string) (output string, code int) {
	o.t.Helper()
	bin := testkit.Binary(o.t)
	ctx, cancel := context.WithTimeout(o.t.Context(), limit)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", prelude+"\nexec \"$0\" "+args, bin)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = o.dir, o.env, &out, &out
	if err := servertest.Start(cmd); err != nil {
		if ctx.Err() == nil {
			o.t.Fatal(err)
		}
		return "", -1
	}
	_ = cmd.Wait() // the result is in ProcessState
	return out.String(), cmd.ProcessState.ExitCode()
}

// want runs a command, checks its exit code and a part of its output, and returns the output.
func (o *adminShell) want(wantCode int, text, args string) string {
	o.t.Helper()
	return o.wantAfter("", wantCode, text, args)
}

func (o *adminShell) wantAfter(prelude string, wantCode int, text, args string) string {
	o.t.Helper()
	output, code := o.runFor(testkit.Timeout, prelude, args)
	if code != wantCode || !strings.Contains(output, text) {
		o.t.Fatalf("%s: got the exit code %d and\n%s\nwant %d and %q", args, code, output, wantCode, text)
	}
	return output
}

// wantFullDiskFails runs a command whose writes to files fail, as on a full disk.
func (o *adminShell) wantFullDiskFails(args string) {
	o.t.Helper()
	o.wantAfter("ulimit -f 0", 1, "file too large", args)
}

// killUntilDone kills a command at later and later random times, until it exits by itself. It calls check after each kill,
// and returns the output of all runs and the last exit code.
func (o *adminShell) killUntilDone(args string, check func()) (output string, code int) {
	o.t.Helper()
	for limit, kills := 5*time.Millisecond, 0; limit < testkit.Timeout; kills++ {
		out, code := o.runFor(limit, "", args)
		if output += out; code >= 0 {
			o.t.Logf("%s: killed %d times", args, kills)
			return output, code
		}
		check()
		limit += rand.N(limit / 2)
	}
	o.t.Fatalf("%s never ended:\n%s", args, output)
	return "", 0
}

// lastMatch returns the first group of the last match, or "".
func lastMatch(pattern, text string) (found string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = m[1]
	}
	return found
}
