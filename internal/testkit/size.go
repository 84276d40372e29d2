package testkit

import "os"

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
