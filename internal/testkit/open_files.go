package testkit

import (
	"os"
	"syscall"
	"testing"
)

// RequireOpenFiles skips the test if the process may not open n files. If CI is set, it fails the test instead.
func RequireOpenFiles(t *testing.T, n uint64) {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if uint64(limit.Cur) >= n {
		return
	}
	const format = "this test needs %d open files, but the limit is %d: raise it with ulimit -n"
	if os.Getenv("CI") != "" {
		t.Fatalf(format, n, limit.Cur)
	}
	t.Skipf(format, n, limit.Cur)
}
