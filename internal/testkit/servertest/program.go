package servertest

import (
	"errors"
	"testing"

	"github.com/notifier/notifier/internal/testkit/programs"
)

// Program returns the path of one of the test servers' programs, such as redis-server or psql. If it is not installed,
// Program skips the test, or fails it if the environment variable CI is set. With -short, it always skips the test.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	if testing.Short() {
		tb.Skip("-short: the servers that this test needs are not started")
	}
	path, err := findProgram(name)
	if errors.Is(err, programs.ErrMissing) && !programs.Strict() {
		tb.Skip(err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// PrometheusBinary returns the path of prometheus or promtool, like [Program].
func PrometheusBinary(tb testing.TB, name string) string {
	tb.Helper()
	return Program(tb, name)
}

// Chromium returns the path of Chromium or Chrome, like [Program].
func Chromium(tb testing.TB) string {
	tb.Helper()
	return Program(tb, "chromium")
}

func findProgram(name string) (string, error) { return programs.System{}.Find(name) }
