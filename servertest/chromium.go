package servertest

import (
	"os/exec"
	"testing"
)

// Chromium returns the path of the browser, and fails the test if it is missing.
func Chromium(tb testing.TB) string {
	tb.Helper()
	skipIfShort(tb)
	name, err := exec.LookPath("chromium")
	if err != nil {
		tb.Fatal(notInstalledError("chromium", "chromium"))
	}
	return name
}
