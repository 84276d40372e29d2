package testkit

import (
	"os"
	"testing"
)

// Thorough reports whether the tests run at the sizes of "make thorough" rather than those of "make test".
// "make thorough" finds and runs every test that depends on it, even through a helper or variable.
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
