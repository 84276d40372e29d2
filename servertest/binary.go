package servertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// serversVariable names a directory, such as the bin of a conda environment, with other versions of both Postgres and
// Redis. If it is set, the installed ones are not used.
const serversVariable = "NOTIFIER_TEST_SERVERS"

// findInDir returns the path of a program in the directory that serversVariable names.
func findInDir(dir, name string) (string, error) {
	if !filepath.IsAbs(dir) {
		return "", fmt.Errorf("%s is %q, but must be an absolute path", serversVariable, dir)
	}
	found, err := exec.LookPath(filepath.Join(dir, name))
	if err != nil {
		return "", fmt.Errorf("%s must name a directory with the programs of Postgres and Redis: %w", serversVariable, err)
	}
	return found, nil
}

// findRedis returns the path of redis-server, which also runs as a sentinel.
func findRedis() (string, error) {
	if dir := os.Getenv(serversVariable); dir != "" {
		return findInDir(dir, "redis-server")
	}
	name, err := exec.LookPath("redis-server")
	if err != nil {
		return "", notInstalledError("redis-server", "redis-server")
	}
	return name, nil
}

// findPostgresProgram returns the path of a Postgres program. Debian installs them outside PATH, in
// a directory per version, and the newest is used.
func findPostgresProgram(name string) (string, error) {
	if dir := os.Getenv(serversVariable); dir != "" {
		return findInDir(dir, name)
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
	slices.SortFunc(found, func(a, b string) int { return postgresVersion(b) - postgresVersion(a) })
	if len(found) > 0 {
		return found[0], nil
	}
	if onPath, err := exec.LookPath(name); err == nil {
		return onPath, nil
	}
	return "", notInstalledError(name, "postgresql")
}

// PrometheusBinary returns the path of prometheus or promtool, and fails the test if it is missing.
func PrometheusBinary(tb testing.TB, name string) string {
	tb.Helper()
	skipIfShort(tb)
	found, err := exec.LookPath(name)
	if err != nil {
		tb.Fatal(notInstalledError(name, "prometheus"))
	}
	return found
}

// postgresVersion returns the version in a path such as /usr/lib/postgresql/15/bin/postgres.
func postgresVersion(name string) int {
	n, _ := strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(name))))
	return n
}

func notInstalledError(binary, debian string) error {
	return fmt.Errorf("%s is not installed: apt-get install %s, or make servers", binary, debian)
}
