//go:build interop

// Package sdk tests the TypeScript and Python packages as a user gets them: built for a release, and installed outside
// the checkout. Its target is "make sdk".
package sdk

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The release's files, and the programs that use the installed packages.
var (
	tarball   string
	languages []language
)

// language runs the tests of one package.
type language struct {
	name string
	// dir has the package and a copy of its tests.
	dir         string
	interpreter string
	extension   string
	// runTests is the interpreter's arguments.
	runTests []string
}

// script returns the command that runs one of the language's programs against a server.
func (l *language) script(tb testing.TB, server, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(tb.Context(), l.interpreter, append([]string{name + l.extension}, args...)...)
	cmd.Dir = l.dir
	cmd.Env = append(os.Environ(), "NOTIFIER_SERVER="+server, "NOTIFIER_API_KEY="+apiKey)
	return cmd
}

const apiKey = "application-key"

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "notifier-sdk-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = installPackages(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	e2e.Main(m)
}

func installPackages(dir string) error {
	root, err := filepath.Abs(e2e.RepoPath())
	if err != nil {
		return err
	}
	python := filepath.Join(root, "sdk/python/.tools/python")
	cmd := exec.Command("bash", "-euc", `
		"$1/release/sdk.sh" .
		cp -R "$1/sdk/typescript/test" typescript
		echo '{"type": "module"}' >typescript/package.json
		(cd typescript && npm install --prefer-offline --no-audit --no-fund ../notifier-client-*.tgz)
		cp -R "$1/sdk/python/tests" python
		"$2" -m pip install --no-index --target python notifier_client-*-py3-none-any.whl
		test -e python/notifier_client/py.typed
		mv notifier-client-*.tgz notifier-client.tgz`, "install", root, python)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("install the packages: %w\n%s", err, out)
	}
	tarball = filepath.Join(dir, "notifier-client.tgz")
	languages = []language{
		{"typescript", filepath.Join(dir, "typescript"), "node", ".ts", []string{"--test", "--test-timeout=180000", "client.test.ts"}},
		{"python", filepath.Join(dir, "python"), python, ".py", []string{"-m", "unittest", "test_client"}},
	}
	return nil
}

// run returns the output of a command that must succeed.
func run(tb testing.TB, cmd *exec.Cmd) string {
	tb.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// startDev runs "notifier dev" on testdata/project until the test ends, and returns its URL.
func startDev(tb testing.TB, env []string, args ...string) string {
	tb.Helper()
	cmd := exec.Command(testkit.Binary(tb), append([]string{"dev", "-port", "0", "-config", "testdata/project/notifier.yaml"}, args...)...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = tb.Output()
	stdout, err := cmd.StdoutPipe()
	e2e.RequireNoError(tb, err)
	e2e.RequireNoError(tb, servertest.Start(cmd))
	tb.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		if err := cmd.Wait(); err != nil {
			tb.Errorf("notifier dev: %v", err)
		}
	})
	lines := bufio.NewScanner(stdout)
	lines.Scan()
	url, ok := strings.CutPrefix(lines.Text(), "listening on ")
	if !ok {
		tb.Fatalf("notifier dev printed %q, want its URL", lines.Text())
	}
	go func() {
		for lines.Scan() { // it prints each message that arrives
		}
	}()
	return url
}

// newOutbox returns the URL of a new database with an outbox table, in which the statements have run.
func newOutbox(t *testing.T, statements string) string {
	t.Helper()
	database := servertest.SharedPostgres(t).Database(t)
	conn, err := pgx.Connect(t.Context(), database)
	e2e.RequireNoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), run(t, exec.Command(testkit.Binary(t), "relay", "-schema"))+"\n"+statements)
	e2e.RequireNoError(t, err)
	return database
}
