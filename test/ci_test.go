package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stubMake runs the Makefile's loop over the checks, but replaces every other target. The target $FAILING fails.
const stubMake = `#!/usr/bin/env bash
if [ "$2" = checks ]; then
	[ "$FAILING" != checks ] || exit 2
	PATH=${PATH#*:} exec make "$@" MAKE="$0" CHECKS='lint compat'
fi
echo "results of $3"
[ "$3" != "$FAILING" ]
`

// copyCIScripts returns a directory with the CI scripts and the Makefile, and with stand-ins for the programs that they run.
func copyCIScripts(t *testing.T) string {
	t.Helper()
	files := map[string]string{
		"bin/make":         stubMake,
		".ci/unprivileged": "#!/bin/sh\nexec \"$@\"\n",
	}
	for _, name := range []string{".ci/run", ".ci/timed", "Makefile", "test/measure.mk"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// This test is not parallel, because a concurrent fork can make a newly written script fail with "text file busy".
func TestCI_ReportsDurationsAndFailures(t *testing.T) {
	dir := copyCIScripts(t)
	duration := regexp.MustCompile(`(?m)^(\w+) +\d+ min +\d+ s$`)
	all := []string{"lint", "compat", "thorough", "test"}
	for _, c := range []struct {
		failing     string
		wantTargets []string
		wantFailed  string
	}{
		{"nothing", all, ""},
		{"lint", all, "lint"},
		{"thorough", all, "thorough or test"},
		{"test", all, "thorough or test"},
		{"checks", []string{"thorough", "test"}, "checks"},
	} {
		t.Run(c.failing+" fails", func(t *testing.T) {
			env := []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), "FAILING=" + c.failing}
			out, err := runScript(t, env, "-c", `git init -q "$0" && "$0/.ci/run"`, dir)
			results, summary, _ := strings.Cut(out, "== durations")
			var targets []string
			for _, line := range duration.FindAllStringSubmatch(summary, -1) {
				targets = append(targets, line[1])
			}
			if !slices.Equal(targets, c.wantTargets) {
				t.Errorf("got durations for %q, want %q:\n%s", targets, c.wantTargets, out)
			}
			if !strings.HasSuffix(results, "results of test\n") {
				t.Errorf("the summary does not follow the tests' results:\n%s", out)
			}
			_, failed, _ := strings.Cut(strings.TrimSpace(summary), "== failed targets: ")
			if failed != c.wantFailed || (err != nil) != (c.wantFailed != "") {
				t.Errorf("got %v and the failed targets %q, want %q", err, failed, c.wantFailed)
			}
		})
	}
}
