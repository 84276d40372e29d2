package testkit

import (
	"os"
	"testing"
)

// Thorough reports whether the tests run at the sizes of "make thorough" rather than those of "make test".
// A test that depends on it must be listed in the Makefile's THOROUGH.
func Thorough() bool { return os.Getenv("NOTIFIER_THOROUGH") != "" }

// Size returns large if Thorough is true, and small otherwise.
func Size[T any](small, large T) T {
	if Thorough() {
		return large
	}
	return small
}

// RequireThorough skips a test that has no useful small size, unless Thorough is true.
func RequireThorough(t testing.TB) {
	t.Helper()
	if !Thorough() {
		t.Skip(`"make thorough" runs this test`)
	}
}
