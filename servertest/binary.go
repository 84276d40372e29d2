package servertest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// findRedis returns the path of redis-server, which also runs as a sentinel.
func findRedis() (string, error) {
	name, err := exec.LookPath("redis-server")
	if err != nil {
		return "", notInstalledError("redis-server", "redis-server")
	}
	return name, nil
}

// findPostgresProgram returns the path of a Postgres program. Debian installs them outside PATH, in
// a directory per version, and the newest is used.
func findPostgresProgram(name string) (string, error) {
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
